/**
 * Stops the processes of a host's services, and restarts containerd. This is separate from the code that starts them,
 * because the agent needs it too.
 */
import { existsSync } from 'node:fs';
import { removePidFile, runningProcess } from '../host/pid-file.ts';
import { signalProcess, waitForExit } from '../host/processes.ts';
import { run } from '../host/run.ts';
import type { MachinePaths } from './machine-paths.ts';
import { type ServiceName, unitName } from './systemd-units.ts';

const stopTimeoutMs = 30_000;
const killTimeoutMs = 10_000;

export const supervisorName = 'supervisor';

/** Whether systemd is running. The directory is the documented sign of that (sd_booted(3)). */
export function hasSystemd(): boolean {
  return existsSync('/run/systemd/system');
}

export async function endProgram(paths: MachinePaths, service: ServiceName | typeof supervisorName): Promise<void> {
  const running = runningProcess(paths.runDir, service);
  if (running) {
    signalProcess(running, 'SIGTERM');
    if (!(await waitForExit(running, stopTimeoutMs))) {
      signalProcess(running, 'SIGKILL');
      await waitForExit(running, killTimeoutMs);
    }
  }
  removePidFile(paths.runDir, service);
}

/** @throws Error if no supervisor would start containerd again */
export async function restartContainerd(paths: MachinePaths): Promise<void> {
  if (hasSystemd()) await run('systemctl', ['restart', unitName('containerd')]);
  else if (runningProcess(paths.runDir, supervisorName)) await endProgram(paths, 'containerd');
  else throw new Error('cannot restart containerd, because "trimast run" is not running');
}
