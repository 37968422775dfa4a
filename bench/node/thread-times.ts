/**
 * Reads CPU time per process and thread from the kernel's scheduler statistics. It depends less on other load than
 * wall-clock time does.
 */
import { readdirSync, readFileSync } from 'node:fs';

export interface Watched {
  readonly name: string;
  readonly pid: number;
}

/** Threads that used less CPU time than this are not listed, but count toward the totals. */
const worthMs = 10;

/** Starts measuring. The returned function describes the CPU time used since this call, one process per line. */
export function threadTimes(processes: readonly Watched[]): () => string {
  const before = processes.map(({ pid }) => spentMs(pid));
  return () => {
    let allMs = 0;
    const lines = processes.map(({ name, pid }, index) => {
      const threads = [...spentMs(pid)].map(
        ([thread, ms]) => [thread, ms - (before[index]!.get(thread) ?? 0)] as const,
      );
      const totalMs = threads.reduce((sum, [, ms]) => sum + ms, 0);
      allMs += totalMs;
      const worthTelling = threads.filter(([, ms]) => ms >= worthMs).sort(([, a], [, b]) => b - a);
      return `  ${name} ${Math.round(totalMs)}: ${worthTelling.map(([thread, ms]) => `${thread} ${Math.round(ms)}`).join(', ')}`;
    });
    return [`processor time ${Math.round(allMs)} ms`, ...lines].join('\n');
  };
}

/** Returns the total CPU time of the process's current threads. */
export function cpuTimeMs(pid: number): number {
  return [...spentMs(pid).values()].reduce((sum, ms) => sum + ms, 0);
}

/** Returns the CPU time by thread name. */
function spentMs(pid: number): Map<string, number> {
  const spent = new Map<string, number>();
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const folder = `/proc/${pid}/task/${thread}`;
    try {
      const name = readFileSync(`${folder}/comm`, 'utf8').trim();
      const [nanoseconds] = readFileSync(`${folder}/schedstat`, 'utf8').split(' ');
      spent.set(name, (spent.get(name) ?? 0) + Number(nanoseconds) / 1e6);
    } catch (error) {
      // The thread has just exited.
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
  return spent;
}
