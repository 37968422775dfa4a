/** Tells whether the host has restarted, which proves that all sandboxes from before are dead. */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { makeDirectory, replaceFile } from '../../lib/fs/durable-file.ts';

const bootPattern = /^[0-9a-f-]{36} \d+\n$/;

/**
 * Returns the kernel's boot ID and the start time of PID 1, or undefined if they cannot be read. A node in a container
 * keeps the boot ID when it restarts, but gets a new PID 1.
 */
export async function readBoot(): Promise<string | undefined> {
  const read = (path: string) => readFile(path, 'utf8').catch(() => '');
  const [id, stat] = await Promise.all([read('/proc/sys/kernel/random/boot_id'), read('/proc/1/stat')]);
  const boot = `${id.trim()} ${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]}\n`;
  return bootPattern.test(boot) ? boot : undefined;
}

/**
 * Runs `cleanUp` if `file` records an earlier boot, and then records this one. A missing or damaged record proves
 * nothing. @throws Error if `cleanUp` or the write fails
 */
export async function onceAfterReboot(
  file: string,
  boot: string | undefined,
  cleanUp: () => Promise<void>,
): Promise<void> {
  const recorded = await readFile(file, 'utf8').catch(() => '');
  if (boot === undefined || recorded === boot) return;
  if (bootPattern.test(recorded)) await cleanUp();
  await makeDirectory(dirname(file), 0o777);
  await replaceFile(file, boot);
}
