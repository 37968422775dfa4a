/**
 * Applies the CPU policy to one pod: acquires and releases its exclusive CPUs, and keeps its other containers on the
 * shared pool.
 */
import type { CpuManager } from '../cpus/cpu-manager.ts';
import { exclusiveCount } from '../cpus/pick.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { Rejection } from './admission.ts';
import { effectiveResources, type ResizeVerdict } from './allocation.ts';
import type { CurrentPod } from './current-pod.ts';
import { cpuQuotaUs, milliCpu } from './qos.ts';
import { allContainers, isRunning, type WantedPod } from './types.ts';

export class PodCpus {
  readonly #pod: CurrentPod;
  readonly #manager: CpuManager | undefined;
  /** The cpuset that this agent process has applied to each running container, by container ID. */
  #applied = new Map<string, string>();
  #hasWarned = false;
  readonly #unsubscribe: (() => void) | undefined;

  constructor(pod: CurrentPod) {
    this.#pod = pod;
    this.#manager = pod.context.node.policy?.cpus;
    this.#unsubscribe = this.#manager?.subscribe(pod.changed);
  }

  /** Assigns the exclusive CPUs that the pod qualifies for, if any. Returns a rejection if they are not available. */
  admit(): Rejection | undefined {
    return this.#manager?.assign(this.#pod.given);
  }

  /**
   * Assigns exclusive CPUs to a pod that was admitted before the CPU policy was turned on. The pod stays in the shared
   * pool while too few CPUs are free.
   */
  claim(): void {
    const shortage = this.admit();
    if (!shortage || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#pod.event('Warning', 'NoExclusiveCPUs', `The pod runs on shared CPUs: ${shortage.message}`);
  }

  release(): void {
    this.#manager?.release(this.#pod.uid);
  }

  /**
   * Updates the cpusets of running containers. Returns false if an update failed and must be retried. Does not throw,
   * because a failure must not block the pod.
   */
  async apply(): Promise<boolean> {
    const manager = this.#manager;
    if (!manager) return true;
    const { uid, seen, context } = this.#pod;
    const running = seen.containers.filter((container) => isRunning(container));
    this.#applied = new Map([...this.#applied].filter(([id]) => running.some((container) => container.id === id)));
    let isDone = true;
    for (const { id, name } of running) {
      const cpus = manager.cpusOf(uid, name);
      if (this.#applied.get(id) === cpus) continue;
      const quotaUs = manager.ofContainer(uid, name).length > 0 ? 0 : this.#quotaUs(id, name);
      try {
        manager.save(uid);
        await context.runtime.updateCpus?.(id, cpus, quotaUs);
        this.#applied.set(id, cpus);
      } catch (err) {
        if (err instanceof RuntimeError && err.code === 'not-found') continue;
        context.logger.warn(
          { err, pod: this.#pod.name, container: name, cpus },
          'cannot update the cpuset of the container, will retry',
        );
        isDone = false;
      }
    }
    return isDone;
  }

  stop(): void {
    this.#unsubscribe?.();
  }

  /** Returns the container's current CPU quota, which differs from the allocated one during a resize. */
  #quotaUs(id: string, name: string): number {
    const { given, resources } = this.#pod;
    const spec = allContainers(given).find((container) => container.name === name);
    const { limits } = resources.actual.get(id) ?? effectiveResources(spec?.resources, given.spec.resources);
    return cpuQuotaUs(milliCpu(limits?.cpu));
  }
}

/**
 * Under the static policy, exclusive CPUs are assigned only once, so a resize that changes their number is infeasible.
 * Returns undefined for other resizes.
 */
export function judgeCpuResize({ wanted, given, context }: CurrentPod): ResizeVerdict | undefined {
  const counts = (pod: WantedPod) =>
    [...(pod.spec.initContainers ?? []), ...pod.spec.containers].map((one) => exclusiveCount(pod, one)).join();
  if (!context.node.policy?.cpus?.isStatic || counts(wanted) === counts(given)) return undefined;
  const message = 'Resize is infeasible for Guaranteed Pods alongside CPU Manager policy "static"';
  return { verdict: 'Infeasible', message };
}
