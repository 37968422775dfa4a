/** Parses and formats the kernel's notation for a set of CPUs: `0-3,8`. Pure. */

/** The largest CPU count that Linux supports. */
const MAX_CPUS = 8192;

/**
 * Returns the CPU numbers, sorted and without duplicates.
 *
 * @throws Error if the syntax is invalid or a number is too large
 */
export function parseCpuList(text: string): number[] {
  const cpus = new Set<number>();
  for (const part of text.trim().split(',')) {
    const [, first, last = first] = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(part) ?? [];
    if (first === undefined || Number(last) < Number(first) || Number(last) >= MAX_CPUS)
      throw new Error(`"${text}" is not a list of CPUs such as "0-1,8"`);
    for (let cpu = Number(first); cpu <= Number(last); cpu++) cpus.add(cpu);
  }
  return [...cpus].sort((a, b) => a - b);
}

export function formatCpuList(cpus: Iterable<number>): string {
  const ranges: [first: number, last: number][] = [];
  for (const cpu of [...cpus].sort((a, b) => a - b)) {
    const range = ranges.at(-1);
    if (range?.[1] === cpu - 1) range[1] = cpu;
    else ranges.push([cpu, cpu]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(',');
}
