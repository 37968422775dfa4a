/** Loop devices belong to the host's kernel, so they outlive the machine that attached them. */
import { existsSync } from 'node:fs';
import { must, run } from './run.ts';

/** Detaches the loop devices of the volume images under `directory`. */
export async function detachLoopDevices(directory: string): Promise<void> {
  if (!existsSync(directory)) return;
  const search = ['-name', 'containerd', '-prune', '-o', '-name', 'image', '-type', 'f', '-print'];
  const images = (await run('find', [directory, ...search])).stdout.split('\n').filter(Boolean);
  for (const image of images) {
    const devices = await must('losetup', ['--associated', image, '--noheadings', '--output', 'NAME']);
    for (const device of devices.split('\n').filter(Boolean)) await run('losetup', ['--detach', device.trim()]);
  }
}
