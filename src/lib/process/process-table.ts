/** Lists, inspects and kills the processes of this host, using `/proc`. */
import { readdir, readFile } from 'node:fs/promises';
import { waitUntil } from '../async/poll.ts';

const lookEveryMs = 20;

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** The first 15 bytes of the program's name. */
  readonly name: string;
}

/** Lists the running processes, without zombies. */
export async function listProcesses(): Promise<ProcessEntry[]> {
  const entries: ProcessEntry[] = [];
  for (const pid of (await readdir('/proc').catch(() => [])).map(Number).filter(Number.isInteger)) {
    const status = await readStatus(pid);
    if (status) entries.push({ pid, ...status });
  }
  return entries;
}

/**
 * Returns the process's command line. The read can block for as long as the process hangs, for example on a frozen file
 * system.
 */
export async function readCommand(pid: number): Promise<string[]> {
  return (await readProcessFile(pid, 'cmdline')).split('\0');
}

/**
 * Returns the content of `/proc/PID/NAME`, or an empty string if it cannot be read, as after the process has exited.
 */
export function readProcessFile(pid: number, name: string): Promise<string> {
  return readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
}

/** Sends a signal, and ignores a process that has already exited. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Kills the processes, and resolves to whether all of them exited in time. */
export async function endProcesses(pids: readonly number[], withinMs: number): Promise<boolean> {
  for (const pid of pids) signalProcess(pid, 'SIGKILL');
  const left = new Set(pids);
  const haveExited = async () => {
    for (const pid of left) {
      if (await readStatus(pid)) return false;
      left.delete(pid);
    }
    return true;
  };
  return waitUntil(haveExited, { intervalMs: lookEveryMs, timeoutMs: withinMs });
}

async function readStatus(pid: number): Promise<Omit<ProcessEntry, 'pid'> | undefined> {
  const text = await readProcessFile(pid, 'stat');
  // The program's name comes before these fields, in parentheses, and may contain any character.
  const [state, parent, , session] = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const name = text.slice(text.indexOf('(') + 1, text.lastIndexOf(')'));
  return text === '' || state === 'Z' ? undefined : { name, parent: Number(parent), session: Number(session) };
}
