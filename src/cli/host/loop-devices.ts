/**
 * Detaches the loop devices of block volumes. Such a device outlives its pod's mounts, and would keep the disk space of
 * a deleted image file in use.
 */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { detachLoop, loopDevicesOf } from '../../storage/local/loop-devices.ts';
import { readUsedDisks } from '../../storage/local/used-disks.ts';

/**
 * Detaches the loop devices of an agent's volumes. Call it after the agent and its pods have stopped. The agent
 * reattaches what it needs at its next start.
 */
export async function detachVolumes(agentData: string): Promise<void> {
  for (const disk of new Set([join(agentData, 'disk'), ...readUsedDisks(agentData)]))
    for (const image of globSync('volumes/*/image', { cwd: disk }))
      for (const device of await loopDevicesOf(join(disk, image)))
        await detachLoop(device).catch(async (error: unknown) => {
          // The error is ignored if the image has no loop device left: a device that was mounted is detached
          // automatically.
          if ((await loopDevicesOf(join(disk, image))).length > 0) throw error;
        });
}
