/** Processor time by process and thread, from the kernel's scheduler: other work on the machine changes it less than the clock. */
import { readdirSync, readFileSync } from 'node:fs';

export interface Watched {
  readonly name: string;
  readonly pid: number;
}

/** Less is not told. */
const worthMs = 10;

/** Begins to count; the result says, one process a line, what has been spent since. */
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

/** Of all threads that the process has now. */
export function cpuTimeMs(pid: number): number {
  return [...spentMs(pid).values()].reduce((sum, ms) => sum + ms, 0);
}

/** By the names of threads. */
function spentMs(pid: number): Map<string, number> {
  const spent = new Map<string, number>();
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const folder = `/proc/${pid}/task/${thread}`;
    try {
      const name = readFileSync(`${folder}/comm`, 'utf8').trim();
      const [nanoseconds] = readFileSync(`${folder}/schedstat`, 'utf8').split(' ');
      spent.set(name, (spent.get(name) ?? 0) + Number(nanoseconds) / 1e6);
    } catch (error) {
      // It has just ended.
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
  return spent;
}
