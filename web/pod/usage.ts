/** CPU and memory usage of pods, from the resource metrics API. Pure. */
import { type Column, keyOf, type Metadata, type Row } from '../api/table.ts';
import { parseQuantity } from '../text/quantity.ts';

export interface Usage {
  readonly cpuCores: number;
  readonly memoryBytes: number;
}

export interface PodMetrics {
  readonly metadata: Metadata;
  readonly containers?: readonly {
    readonly name: string;
    readonly usage?: { readonly cpu?: string; readonly memory?: string };
  }[];
}

/** Usage keyed by the pod's `namespace/name`, and then by container name. */
export type PodUsage = ReadonlyMap<string, ReadonlyMap<string, Usage>>;

export function readUsage(items: readonly PodMetrics[]): PodUsage {
  const containersOf = ({ containers = [] }: PodMetrics) =>
    containers.map(({ name, usage: { cpu = '0', memory = '0' } = {} }): [string, Usage] => [
      name,
      { cpuCores: parseQuantity(cpu), memoryBytes: parseQuantity(memory) },
    ]);
  return new Map(items.map((pod) => [keyOf(pod.metadata), new Map(containersOf(pod))]));
}

export function totalUsage(containers: ReadonlyMap<string, Usage>): Usage {
  const sum = (field: keyof Usage) => [...containers.values()].reduce((total, usage) => total + usage[field], 0);
  return { cpuCores: sum('cpuCores'), memoryBytes: sum('memoryBytes') };
}

/** Formats cores in millicores, as `kubectl top` does. */
export const formatCpu = (cores: number): string => `${Math.round(cores * 1_000)}m`;

export function formatMemory(bytes: number): string {
  return bytes < 2 ** 20 ? `${Math.round(bytes / 2 ** 10)}Ki` : `${Math.round(bytes / 2 ** 20)}Mi`;
}

export const usageColumns: readonly Column[] = [
  { name: 'CPU', type: 'number', description: 'CPU usage of all containers, in millicores.', priority: 0 },
  { name: 'Memory', type: 'number', description: 'Working set memory of all containers.', priority: 0 },
];

/** Appends the cells of {@link usageColumns} to the rows of pods that have a measurement. */
export function withUsage(rows: readonly Row[], usage: PodUsage): readonly Row[] {
  if (usage.size === 0) return rows;
  return rows.map((row) => {
    const containers = usage.get(row.key);
    if (!containers) return row;
    const { cpuCores, memoryBytes } = totalUsage(containers);
    return { ...row, cells: [...row.cells, formatCpu(cpuCores), formatMemory(memoryBytes)] };
  });
}
