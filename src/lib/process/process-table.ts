/** The processes of this host, from `/proc`. */
import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

const lookEveryMs = 20;

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  readonly command: readonly string[];
}

/** Leaves out zombies. */
export async function listProcesses(): Promise<ProcessEntry[]> {
  const entries: ProcessEntry[] = [];
  for (const pid of (await readdir('/proc').catch(() => [])).map(Number).filter(Number.isInteger)) {
    const status = await readStatus(pid);
    if (status) entries.push({ pid, ...status, command: (await readProcessFile(pid, 'cmdline')).split('\0') });
  }
  return entries;
}

/** Empty if the process has ended. */
export function readProcessFile(pid: number, name: string): Promise<string> {
  return readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
}

/** A process that has ended is no error. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Kills the processes, and resolves to whether all of them ended in time. */
export async function endProcesses(pids: readonly number[], withinMs: number): Promise<boolean> {
  for (const pid of pids) signalProcess(pid, 'SIGKILL');
  const deadlineMs = performance.now() + withinMs;
  for (const pid of pids)
    while (await readStatus(pid)) {
      if (performance.now() > deadlineMs) return false;
      await delay(lookEveryMs);
    }
  return true;
}

async function readStatus(pid: number): Promise<Pick<ProcessEntry, 'parent' | 'session'> | undefined> {
  const text = await readProcessFile(pid, 'stat');
  // The program's name comes before these fields, in parentheses, and may contain any character.
  const [state, parent, , session] = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return text === '' || state === 'Z' ? undefined : { parent: Number(parent), session: Number(session) };
}
