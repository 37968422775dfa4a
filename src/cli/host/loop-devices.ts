/** A block volume's loop device outlives its pod's mounts, and would keep the space of a deleted image. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { detachLoop, loopDevicesOf } from '../../storage/local/loop-devices.ts';
import { readUsedDisks } from '../../storage/local/used-disks.ts';

/**
 * Detaches the loop devices of an agent that has stopped with its pods. The agent reattaches what it needs at its next
 * start.
 */
export async function detachVolumes(agentData: string): Promise<void> {
  for (const disk of new Set([join(agentData, 'disk'), ...readUsedDisks(agentData)]))
    for (const image of globSync('volumes/*/image', { cwd: disk }))
      for (const device of await loopDevicesOf(join(disk, image)))
        await detachLoop(device).catch(async (error: unknown) => {
          // A device that was mounted detaches itself.
          if ((await loopDevicesOf(join(disk, image))).length > 0) throw error;
        });
}
