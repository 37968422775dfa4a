/** Stops a member's process and waits until it has exited. */
import { CliError } from '../../cli-error.ts';
import { removePidFile, runningProcess } from '../../host/pid-file.ts';
import { signalProcess, waitForExit } from '../../host/processes.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Member } from '../topology.ts';
import { findUnrecorded } from './launch.ts';

const stopTimeoutMs = 30_000;
const killTimeoutMs = 10_000;

/** Returns the PID, or undefined if the member was not running. @throws CliError when it does not exit in time. */
export async function stopMember(
  member: Member,
  paths: ClusterPaths,
  signal: 'SIGTERM' | 'SIGKILL',
  timeoutMs: number = signal === 'SIGTERM' ? stopTimeoutMs : killTimeoutMs,
): Promise<number | undefined> {
  const identity = runningProcess(paths.runDir, member.name) ?? findUnrecorded(member, paths);
  if (!identity) return undefined;
  signalProcess(identity, signal);
  // A paused process handles SIGTERM only after it is resumed.
  if (signal === 'SIGTERM') signalProcess(identity, 'SIGCONT');
  if (!(await waitForExit(identity, timeoutMs))) {
    const advice = signal === 'SIGTERM' ? `; try "trimast kill ${member.name}"` : '; check its state with "ps"';
    throw new CliError(
      `${member.name} (process ${identity.pid}) has not exited ${timeoutMs} ms after ${signal}${advice}`,
    );
  }
  removePidFile(paths.runDir, member.name);
  return identity.pid;
}

/** Sends SIGTERM, and SIGKILL if the process has not exited after `graceMs`. */
export async function endMember(member: Member, paths: ClusterPaths, graceMs: number): Promise<void> {
  try {
    await stopMember(member, paths, 'SIGTERM', graceMs);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    await stopMember(member, paths, 'SIGKILL');
  }
}
