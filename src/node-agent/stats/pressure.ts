/** Pressure stall information (PSI) of the machine and of cgroups. Cgroups have it only in v2. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CpuStats, MemoryStats, PsiData, PsiStats } from './summary.ts';

export const pressureResources = ['cpu', 'memory', 'io'] as const;
export type Pressure = { readonly [R in (typeof pressureResources)[number]]?: PsiStats };

/** Reads the host's PSI if `cgroup` is absent. Resources that the kernel does not report are omitted. */
export async function readPressure(cgroup?: string): Promise<Pressure> {
  const found = pressureResources.map(async (resource) => {
    const file = cgroup === undefined ? `/proc/pressure/${resource}` : join(cgroup, `${resource}.pressure`);
    const stats = parsePressure(await readFile(file, 'utf8').catch(() => ''));
    return stats ? [[resource, stats]] : [];
  });
  return Object.fromEntries((await Promise.all(found)).flat());
}

/** Returns the stats with their `psi` fields added. */
export function withPressure<T extends { readonly cpu?: CpuStats; readonly memory?: MemoryStats }>(
  stats: T,
  { cpu, memory, io }: Pressure,
  time: string,
): T {
  return {
    ...stats,
    ...(cpu && stats.cpu && { cpu: { ...stats.cpu, psi: cpu } }),
    ...(memory && stats.memory && { memory: { ...stats.memory, psi: memory } }),
    ...(io && { io: { time, psi: io } }),
  };
}

/**
 * Parses lines such as `some avg10=0.12 avg60=0.00 avg300=0.00 total=345`. Kernels before 5.13 have no `full` for CPU.
 */
function parsePressure(text: string): PsiStats | undefined {
  const line = (kind: string): PsiData | undefined => {
    const match = new RegExp(`^${kind} avg10=(\\S+) avg60=(\\S+) avg300=(\\S+) total=(\\d+)`, 'm').exec(text);
    const [, avg10 = 0, avg60 = 0, avg300 = 0, total = 0] = match?.map(Number) ?? [];
    return match ? { total, avg10, avg60, avg300 } : undefined;
  };
  const some = line('some');
  return some && { some, full: line('full') ?? { total: 0, avg10: 0, avg60: 0, avg300: 0 } };
}
