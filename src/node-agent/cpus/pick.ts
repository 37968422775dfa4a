/** Pure functions that assign CPUs to containers under the static policy. */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { milliCpu, podQos } from '../pod/qos.ts';
import { isSidecar, type WantedPod } from '../pod/types.ts';
import type { Cpu } from './topology.ts';

/** CPU ids by container name. */
export type PodCpus = Readonly<Record<string, readonly number[]>>;

/** Returns the number of exclusive CPUs for the container. As in kubelet, a pod with pod-level resources gets none. */
export function exclusiveCount(pod: WantedPod, { resources }: Container): number {
  const { requests, limits } = pod.spec.resources ?? {};
  if (Object.keys({ ...requests, ...limits }).length > 0 || podQos(pod) !== 'Guaranteed') return 0;
  const milli = milliCpu(resources?.requests?.cpu ?? resources?.limits?.cpu);
  return milli % 1000 === 0 ? milli / 1000 : 0;
}

/**
 * Picks exclusive CPUs for each container that qualifies, or returns undefined if too few are free. Later containers
 * reuse the CPUs of an init container that is not a sidecar, so a pod takes no more CPUs than the scheduler counts for
 * it.
 */
export function pickForPod(pod: WantedPod, free: readonly Cpu[]): PodCpus | undefined {
  const { initContainers = [], containers } = pod.spec;
  const picked: Record<string, number[]> = {};
  /** The CPUs of earlier init containers, which will have exited, that no long-running container has taken. */
  let reusable: readonly Cpu[] = [];
  let left = free;
  for (const container of [...initContainers, ...containers]) {
    const count = exclusiveCount(pod, container);
    if (count === 0) continue;
    if (count > reusable.length + left.length) return undefined;
    const reused = pickCpus(reusable, Math.min(count, reusable.length));
    const added = pickCpus(left, count - reused.length);
    left = without(left, added);
    const finishes = initContainers.includes(container) && !isSidecar(container);
    reusable = finishes ? [...reusable, ...added] : without(reusable, reused);
    picked[container.name] = [...reused, ...added].map(({ id }) => id).sort((a, b) => a - b);
  }
  return picked;
}

const LEVELS = ['socket', 'numaNode', 'core'] as const;

/**
 * Picks `count` CPUs by best fit. At each level (socket, NUMA node, core) it uses the smallest group with enough free
 * CPUs. If no group has enough, it takes all free CPUs of the largest group and repeats. The result spans few groups,
 * prefers whole cores, and fills partly used cores. `count` must not exceed `free.length`.
 */
export function pickCpus(free: readonly Cpu[], count: number, depth = 0): Cpu[] {
  const level = LEVELS[depth];
  if (level === undefined || count === 0) return free.slice(0, count);
  const groups = [...Map.groupBy(free, (cpu) => cpu[level]).values()].sort((a, b) => a.length - b.length);
  const fitting = groups.find(({ length }) => length >= count);
  if (fitting) return pickCpus(fitting, count, depth + 1);
  const largest = groups.find(({ length }) => length === groups.at(-1)!.length)!;
  return [...largest, ...pickCpus(without(free, largest), count - largest.length, depth)];
}

function without(cpus: readonly Cpu[], taken: readonly Cpu[]): Cpu[] {
  return cpus.filter((cpu) => !taken.includes(cpu));
}
