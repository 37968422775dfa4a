/**
 * Watches for node pressure, and evicts pods one at a time until it is relieved. Under disk pressure, unused images are
 * removed first. After an eviction the manager normally waits for the pod to terminate, because its resources are freed
 * only then. It also evicts pods that exceed their own storage limits.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { WantedPod } from '../pod/types.ts';
import { evictions } from '../stats/agent-metrics.ts';
import { diskLimitProblem, evictionMessage, hasDiskLimits, type PodUsage, rankPods } from './rank.ts';
import {
  type LastCaused,
  lastCaused,
  NEVER_CAUSED,
  type Pressure,
  pressureAt,
  type Signal,
  type SignalName,
} from './thresholds.ts';
import { type Crossing, type EvictionSettings, ThresholdTracker } from './tracker.ts';

/** How long past its grace period an evicted pod can delay the next eviction. */
const WAIT_FOR_EVICTED_MS = 30_000;
/** The grace period for a pod that is evicted because of a hard threshold or a storage limit. */
const NODE_GRACE_MS = 1_000;
const DEFAULT_POD_GRACE_S = 30;

export interface Evictable {
  readonly pod: WantedPod;
  /** The admitted pod. Undefined if the pod is not admitted or has terminated. */
  readonly admitted: WantedPod | undefined;
  evict(message: string, graceMs: number): void;
}

export interface EvictionOptions extends Omit<EvictionSettings, 'evictionHard'> {
  /** The hard eviction thresholds. */
  readonly thresholds: Readonly<Partial<Record<SignalName, string>>>;
  /** How long a pressure condition stays set after its cause has cleared. */
  readonly holdMs?: number;
  readonly signals: () => Promise<readonly Signal[]>;
  readonly pods: () => Iterable<Evictable>;
  /** Returns undefined if the pod's usage cannot be measured, for example because it is not running. */
  readonly usage: (pod: WantedPod) => Promise<PodUsage | undefined>;
  /** Frees unused disk space, and resolves with the number of bytes freed. */
  readonly reclaimDisk: () => Promise<number>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class EvictionManager {
  readonly #options: EvictionOptions;
  readonly #tracker: ThresholdTracker;
  #caused: LastCaused = NEVER_CAUSED;
  #evicted: { readonly target: Evictable; readonly atMs: number; readonly graceMs: number } | undefined;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#tracker = new ThresholdTracker({ ...options, evictionHard: options.thresholds });
  }

  /**
   * Runs one eviction check, and returns the node's pressure conditions. @throws Error when reading the signals or a
   * pod's usage fails, or reclaiming disk space does
   */
  async look(): Promise<Pressure> {
    const { clock } = this.#options;
    const short = await this.#crossings();
    this.#caused = lastCaused(this.#caused, short, clock.monotonicMs());
    await this.#enforceDiskLimits();
    const first = short.find(({ isDue }) => isDue);
    if (first && !this.#isWaiting(first)) await this.#relieve(first);
    return pressureAt(this.#caused, clock.monotonicMs(), this.#options.holdMs);
  }

  async #crossings(): Promise<Crossing[]> {
    return this.#tracker.observe(await this.#options.signals(), this.#options.clock.monotonicMs());
  }

  async #relieve(shortage: Crossing): Promise<void> {
    const { reclaimDisk, logger } = this.#options;
    logger.warn({ ...shortage }, 'eviction threshold crossed');
    if (shortage.scarce === 'ephemeral-storage' || shortage.scarce === 'inodes') {
      await reclaimDisk();
      // Measures again, however much was reclaimed: another process may have freed space too.
      const isSame = ({ signal, isSoft }: Crossing) => signal === shortage.signal && isSoft === shortage.isSoft;
      if (!(await this.#crossings()).some(isSame)) return;
    }
    const usages = new Map<PodUsage, Evictable>();
    for (const target of this.#options.pods()) {
      const usage = target.admitted && (await this.#options.usage(target.admitted));
      if (usage) usages.set(usage, target);
    }
    const [worst] = rankPods([...usages.keys()], shortage.scarce);
    if (!worst) return;
    evictions.with(shortage.signal).add();
    this.#evict(usages.get(worst)!, evictionMessage(worst, shortage), this.#graceMs(worst.pod, shortage));
  }

  #graceMs({ spec }: WantedPod, { isSoft }: Crossing): number {
    if (!isSoft) return NODE_GRACE_MS;
    const maxS = this.#options.evictionMaxPodGracePeriodSeconds ?? Number.POSITIVE_INFINITY;
    return Math.min(spec.terminationGracePeriodSeconds ?? DEFAULT_POD_GRACE_S, maxS) * 1000;
  }

  /** Evicts pods that exceed their own storage limits, regardless of node pressure. */
  async #enforceDiskLimits(): Promise<void> {
    for (const target of this.#options.pods()) {
      if (!target.admitted || !hasDiskLimits(target.admitted)) continue;
      const usage = await this.#options.usage(target.admitted);
      const problem = usage && diskLimitProblem(usage);
      if (problem === undefined) continue;
      evictions.with('ephemeral-storage.limit').add();
      this.#evict(target, problem, NODE_GRACE_MS);
    }
  }

  #evict(target: Evictable, message: string, graceMs: number): void {
    const { namespace, name } = target.pod.metadata;
    this.#options.logger.warn({ pod: `${namespace}/${name}`, reason: message }, 'pod evicted');
    this.#evicted = { target, atMs: this.#options.clock.monotonicMs(), graceMs };
    target.evict(message, graceMs);
  }

  /**
   * Whether the next eviction must wait for the previously evicted pod to terminate. The wait ends
   * `WAIT_FOR_EVICTED_MS` after that pod's grace period. A hard threshold does not wait for a pod with a grace period
   * above `NODE_GRACE_MS`.
   */
  #isWaiting({ isSoft }: Crossing): boolean {
    if (!this.#evicted) return false;
    const { target, atMs, graceMs } = this.#evicted;
    if (!isSoft && graceMs > NODE_GRACE_MS) return false;
    return target.admitted !== undefined && this.#options.clock.monotonicMs() - atMs < graceMs + WAIT_FOR_EVICTED_MS;
  }
}
