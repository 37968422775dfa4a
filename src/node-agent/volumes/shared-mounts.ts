/**
 * Mounts made in a container propagate to the host only below a shared mount. systemd makes all mounts shared, but
 * other hosts may not.
 */
import { readFile } from 'node:fs/promises';
import { runProgram } from '../../lib/process/run-program.ts';

const COMMAND_TIMEOUT_MS = 10_000;

/**
 * Makes the directory a shared mount, unless it is already on a shared mount.
 * @throws Error when that fails
 */
export async function shareMounts(folder: string): Promise<void> {
  if (isShared(await readFile('/proc/self/mountinfo', 'utf8'), folder)) return;
  // The bind is recursive, because existing mounts below would otherwise be hidden.
  await runProgram('mount', ['--rbind', folder, folder], { timeoutMs: COMMAND_TIMEOUT_MS });
  await runProgram('mount', ['--make-rshared', folder], { timeoutMs: COMMAND_TIMEOUT_MS });
}

/** Whether the mount that contains `folder` is shared, according to /proc/PID/mountinfo (proc(5), optional fields). */
export function isShared(mountinfo: string, folder: string): boolean {
  let shared = false;
  let longest = -1;
  for (const line of mountinfo.split('\n')) {
    const fields = line.split(' ');
    const point = (fields[4] ?? '').replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    const holds = point === '/' || folder === point || folder.startsWith(`${point}/`);
    // If several mounts have the same mount point, the last one wins.
    if (point === '' || !holds || point.length < longest) continue;
    longest = point.length;
    shared = fields.slice(6, fields.indexOf('-')).some((field) => field.startsWith('shared:'));
  }
  return shared;
}
