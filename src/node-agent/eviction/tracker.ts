/**
 * Tracks which thresholds are crossed, and since when. Soft thresholds have a grace period, and any threshold may have
 * a minimum reclaim.
 */
import {
  DEFAULT_THRESHOLDS,
  type Shortage,
  type Signal,
  type SignalName,
  shortages,
  thresholdOf,
} from './thresholds.ts';

export type BySignal<T> = Readonly<Partial<Record<SignalName, T>>>;

/** Amounts are quantities or percentages: `memory.available: 100Mi`, `nodefs.available: 10%`. */
export interface EvictionSettings {
  /** Signals that are not listed have no hard threshold. If the whole field is absent, `DEFAULT_THRESHOLDS` apply. */
  readonly evictionHard?: BySignal<string>;
  readonly evictionSoft?: BySignal<string>;
  /** How long a soft threshold must stay crossed before pods are evicted. */
  readonly evictionSoftGracePeriodSeconds?: BySignal<number>;
  /** Caps a pod's own grace period in a soft eviction. Absent: no cap. */
  readonly evictionMaxPodGracePeriodSeconds?: number;
  /** A crossed threshold stays crossed until the available amount exceeds it by at least this much. */
  readonly evictionMinimumReclaim?: BySignal<string>;
}

export interface Crossing extends Shortage {
  readonly isSoft: boolean;
  /** Whether pods must be evicted. Until then, the crossing only sets the node's condition. */
  readonly isDue: boolean;
}

export class ThresholdTracker {
  readonly #settings: EvictionSettings;
  readonly #sinceMs = { hard: new Map<SignalName, number>(), soft: new Map<SignalName, number>() };

  constructor(settings: EvictionSettings) {
    this.#settings = settings;
  }

  /** Returns the crossed thresholds: hard before soft, and memory first within each kind. */
  observe(signals: readonly Signal[], nowMs: number): Crossing[] {
    return [...this.#observe('hard', signals, nowMs), ...this.#observe('soft', signals, nowMs)];
  }

  #observe(kind: 'hard' | 'soft', signals: readonly Signal[], nowMs: number): Crossing[] {
    const { evictionHard = DEFAULT_THRESHOLDS, evictionSoft = {}, ...settings } = this.#settings;
    const before = this.#sinceMs[kind];
    const isSoft = kind === 'soft';
    const margin = ({ name, capacity }: Signal) =>
      before.has(name) ? thresholdOf(settings.evictionMinimumReclaim?.[name] ?? '0', capacity) : 0;
    const crossed = shortages(signals, isSoft ? evictionSoft : evictionHard, margin);
    const sinceMs = new Map(crossed.map(({ signal }) => [signal, before.get(signal) ?? nowMs]));
    this.#sinceMs[kind] = sinceMs;
    return crossed.map((shortage) => {
      const graceS = isSoft ? (settings.evictionSoftGracePeriodSeconds?.[shortage.signal] ?? 0) : 0;
      return { ...shortage, isSoft, isDue: nowMs - sinceMs.get(shortage.signal)! >= graceS * 1000 };
    });
  }
}
