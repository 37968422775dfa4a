/**
 * `run/MEMBER.pid` identifies a member's process by PID and start time, so that a recycled PID is never mistaken for
 * the member.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { inspectProcess, type ProcessIdentity, type ProcessState } from './processes.ts';

export interface RunningProcess extends ProcessIdentity {
  readonly state: ProcessState;
}

function pidFile(runDir: string, member: string): string {
  return join(runDir, `${member}.pid`);
}

export function writePidFile(runDir: string, member: string, identity: ProcessIdentity): void {
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  const { pid, startTime } = identity;
  writeAtomically(pidFile(runDir, member), `${JSON.stringify({ pid, startTime })}\n`, 0o600);
}

export function removePidFile(runDir: string, member: string): void {
  rmSync(pidFile(runDir, member), { force: true });
}

/**
 * Returns the member's process, which may be paused or ending, or undefined if the PID file is missing, damaged or
 * stale.
 */
export function runningProcess(runDir: string, member: string): RunningProcess | undefined {
  let recorded: Partial<ProcessIdentity>;
  try {
    recorded = JSON.parse(readFileSync(pidFile(runDir, member), 'utf8')) as Partial<ProcessIdentity>;
  } catch {
    return undefined;
  }
  if (typeof recorded.pid !== 'number') return undefined;
  const found = inspectProcess(recorded.pid);
  return found?.startTime === recorded.startTime ? found : undefined;
}
