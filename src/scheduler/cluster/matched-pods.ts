/**
 * Caches the counts of placed pods for each matcher. A count is created on first use and updated incrementally. When
 * the cache is full, one that was not used recently is evicted.
 */
import type { PodShape } from '../types.ts';
import { MatcherIndex, type NamespaceLabels, type PodMatcher } from './matcher.ts';
import type { PlacedPods } from './placed-pods.ts';
import { PodCount } from './topology.ts';

/** The cache size: enough for the workloads that are scheduled at about the same time. */
const maxKept = 1_000;

/** Identical nominated pods, with their nominated node's slot by pod key. */
export interface Expected {
  readonly shape: PodShape;
  readonly slots: ReadonlyMap<string, number>;
}

interface Kept {
  readonly id: string;
  readonly matcher: PodMatcher;
  /** Pods of this shape count as soon as they are nominated. */
  readonly expects: PodShape | undefined;
  readonly count: PodCount;
  /** Whether the count was used since `#evict` last examined it. */
  wasAsked: boolean;
  /** The number of entries of `#whatIfChanges` that have been applied to the count. */
  learnt: number;
}

export class MatchedPods {
  readonly #byId = new Map<string, Kept>();
  readonly #index = new MatcherIndex<Kept>();
  readonly #ids = new WeakMap<PodShape, Map<string, string>>();
  #idCount = 0;
  /** The hypothetical changes of a `whatIf`. They are applied to a count lazily, when it is requested. */
  #whatIfChanges: (readonly [shape: PodShape, slot: number, change: number])[] = [];
  /** The counts to which hypothetical changes have been applied. */
  readonly #affectedByWhatIf: Kept[] = [];

  /** Returns the count of matching pods among `placed` and, if given, the nominated pods in `expected`. */
  of(matcher: PodMatcher, placed: PlacedPods, namespaceLabels: NamespaceLabels, expected?: Expected): PodCount {
    const also = expected && matcher.matches(expected.shape, namespaceLabels) ? expected : undefined;
    const id = also ? this.#idWith(matcher, also.shape) : matcher.id;
    const known = this.#byId.get(id);
    if (known) {
      known.wasAsked = true;
      return this.#upToDate(known, namespaceLabels);
    }
    const count = new PodCount();
    for (const slot of placed.slotsOf(matcher, namespaceLabels)) count.add(slot, 1);
    for (const slot of also?.slots.values() ?? []) count.add(slot, 1);
    const kept = { id, matcher, expects: also?.shape, count, wasAsked: true, learnt: 0 };
    if (this.#byId.size >= maxKept) this.#evict();
    this.#byId.set(id, kept);
    this.#index.add(kept);
    return this.#upToDate(kept, namespaceLabels);
  }

  add(shape: PodShape, slot: number, change: number, namespaceLabels: NamespaceLabels): void {
    for (const { count } of this.#index.matching(shape, namespaceLabels)) count.add(slot, change);
  }

  /** Like `add`, for a hypothetical change that is not in `placed` and that a later call will reverse. */
  suppose(shape: PodShape, slot: number, change: number): void {
    this.#whatIfChanges.push([shape, slot, change]);
  }

  /** Called once all hypothetical changes have been reversed. Restores the affected counts. */
  endSupposing(namespaceLabels: NamespaceLabels): void {
    for (let kept = this.#affectedByWhatIf.pop(); kept; kept = this.#affectedByWhatIf.pop()) {
      this.#upToDate(kept, namespaceLabels);
      kept.learnt = 0;
    }
    this.#whatIfChanges = [];
  }

  #upToDate(kept: Kept, namespaceLabels: NamespaceLabels): PodCount {
    if (this.#whatIfChanges.length === 0) return kept.count;
    if (kept.learnt === 0) this.#affectedByWhatIf.push(kept);
    while (kept.learnt < this.#whatIfChanges.length) {
      const [shape, slot, change] = this.#whatIfChanges[kept.learnt++]!;
      if (kept.matcher.matches(shape, namespaceLabels)) kept.count.add(slot, change);
    }
    return kept.count;
  }

  /** Like `add`, for nominated pods. */
  expect(shape: PodShape, slot: number, change: number, namespaceLabels: NamespaceLabels): void {
    for (const { count, expects } of this.#index.matching(shape, namespaceLabels))
      if (expects === shape) count.add(slot, change);
  }

  /** Drops the counts that depend on namespace labels, because those have changed. */
  forgetNamespaces(): void {
    for (const kept of [...this.#byId.values()]) if (kept.matcher.asksNamespaces) this.#drop(kept);
  }

  /** Returns a short ID for the pair of matcher and shape, because a shape's own ID is long. */
  #idWith({ id }: PodMatcher, shape: PodShape): string {
    const ids = this.#ids.get(shape) ?? new Map<string, string>();
    if (!ids.has(id)) this.#ids.set(shape, ids.set(id, `expecting ${this.#idCount++}`));
    return ids.get(id)!;
  }

  /** Evicts the oldest count, but gives recently used ones a second chance. */
  #evict(): void {
    for (const kept of this.#byId.values()) {
      if (!kept.wasAsked) {
        this.#drop(kept);
        return;
      }
      kept.wasAsked = false;
      this.#byId.delete(kept.id);
      this.#byId.set(kept.id, kept);
    }
  }

  #drop(kept: Kept): void {
    this.#byId.delete(kept.id);
    this.#index.delete(kept);
  }
}
