/**
 * Looks at what the node is short of and, one at a time, gives up pods until it is not. First it takes back what nobody needs (images); after an
 * eviction it waits until the pod is gone, since only then the node has what it used.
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

/** A pod that has not ended by then does not keep the next one from being evicted. */
const WAIT_FOR_EVICTED_MS = 30_000;
/** A hard threshold leaves a pod no time to speak of. */
const NODE_GRACE_MS = 1_000;
const DEFAULT_POD_GRACE_S = 30;

export interface Evictable {
  readonly pod: WantedPod;
  /** Undefined once the pod is over. */
  readonly admitted: WantedPod | undefined;
  evict(message: string, graceMs: number): void;
}

export interface EvictionOptions extends Omit<EvictionSettings, 'evictionHard'> {
  /** The hard ones. */
  readonly thresholds: Readonly<Partial<Record<SignalName, string>>>;
  /** How long a condition outlives its cause. */
  readonly holdMs?: number;
  readonly signals: () => Promise<readonly Signal[]>;
  readonly pods: () => Iterable<Evictable>;
  /** Undefined when the pod does not run. */
  readonly usage: (pod: WantedPod) => Promise<PodUsage | undefined>;
  /** Frees disk that nobody needs; resolves with the bytes. */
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

  /** One look. @throws Error when the machine cannot be asked */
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
    logger.warn({ ...shortage }, 'the node is short of something');
    if (shortage.scarce === 'ephemeral-storage' || shortage.scarce === 'inodes') {
      await reclaimDisk();
      // Whatever was counted: somebody else may have made room.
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

  /** Independent of what the node has: such a pod breaks its own promise. */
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

  /** A hard threshold does not wait for the grace period of a soft eviction. */
  #isWaiting({ isSoft }: Crossing): boolean {
    if (!this.#evicted) return false;
    const { target, atMs, graceMs } = this.#evicted;
    if (!isSoft && graceMs > NODE_GRACE_MS) return false;
    return target.admitted !== undefined && this.#options.clock.monotonicMs() - atMs < graceMs + WAIT_FOR_EVICTED_MS;
  }
}
