/** Inspects operating system processes. A process is identified by PID and start time, because PIDs are reused. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { waitUntil } from '../../lib/async/poll.ts';
import { tryProgramSync } from '../../lib/process/run-program.ts';

export interface ProcessIdentity {
  readonly pid: number;
  /** An opaque start time, which tells apart processes that had the same PID. */
  readonly startTime: string;
}

/**
 * `ending` means that the main thread has exited but others remain, as when a killed process waits for a disk. The
 * process still holds its files and locks.
 */
export type ProcessState = 'running' | 'paused' | 'ending';

const psTimeoutMs = 60_000;
const hasProc = existsSync('/proc/self/stat');

/** Returns undefined if the process does not exist or is a zombie. */
export function inspectProcess(pid: number): (ProcessIdentity & { state: ProcessState }) | undefined {
  return hasProc ? inspectProc(pid) : inspectPs(pid);
}

export function isAlive(identity: ProcessIdentity): boolean {
  return inspectProcess(identity.pid)?.startTime === identity.startTime;
}

/** Returns false when the process is gone. @throws Error when it may not be signalled. */
export function signalProcess(identity: ProcessIdentity, signal: NodeJS.Signals): boolean {
  if (!isAlive(identity)) return false;
  try {
    return process.kill(identity.pid, signal);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw new Error(
      `cannot send ${signal} to process ${identity.pid}: not permitted; run the command as the user who started that process`,
      {
        cause,
      },
    );
  }
}

const pollMs = 5;

/** Resolves to whether the process exited within `timeoutMs`. */
export async function waitForExit(identity: ProcessIdentity, timeoutMs: number): Promise<boolean> {
  return waitUntil(() => !isAlive(identity), { intervalMs: pollMs, timeoutMs });
}

/** Processes whose command line satisfies `matches`. Linux only; empty elsewhere. */
export function findProcesses(matches: (args: string[]) => boolean): ProcessIdentity[] {
  if (!hasProc) return [];
  const found: ProcessIdentity[] = [];
  for (const entry of readdirSync('/proc')) {
    if (!/^\d+$/.test(entry)) continue;
    const args = readIfThere(`/proc/${entry}/cmdline`)?.split('\0');
    const identity = args && matches(args) ? inspectProc(Number(entry)) : undefined;
    if (identity) found.push(identity);
  }
  return found;
}

let boot: string | undefined;

function inspectProc(pid: number): (ProcessIdentity & { state: ProcessState }) | undefined {
  const stat = readIfThere(`/proc/${pid}/stat`);
  const found = stat && parseProcStat(stat);
  if (!found) return undefined;
  boot ??= readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  return { pid, startTime: `${boot}/${found.startTicks}`, state: found.state };
}

/**
 * Parses `/proc/PID/stat` (proc(5)): field 3 is the main thread's state, field 20 the number of threads, and field 22
 * the start time in ticks since boot. The main thread can be a zombie while other threads still run. Returns undefined
 * once all threads have exited.
 */
export function parseProcStat(stat: string): { state: ProcessState; startTicks: string } | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [first, threads, startTicks] = [fields[0], Number(fields[17]), fields[19]!];
  if (first === 'Z' || first === 'X') return threads > 1 ? { state: 'ending', startTicks } : undefined;
  return { state: first === 'T' || first === 't' ? 'paused' : 'running', startTicks };
}

function inspectPs(pid: number): (ProcessIdentity & { state: ProcessState }) | undefined {
  // ps fails when no process has this pid.
  const line = tryProgramSync('ps', ['-o', 'stat=,lstart=', '-p', String(pid)], psTimeoutMs);
  const [state = 'Z', ...start] = line?.trim().split(/\s+/) ?? [];
  if (state.startsWith('Z')) return undefined;
  return { pid, startTime: start.join(' '), state: state.startsWith('T') ? 'paused' : 'running' };
}

/** Returns undefined if the file cannot be read, because a process may exit while it is being inspected. */
function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
