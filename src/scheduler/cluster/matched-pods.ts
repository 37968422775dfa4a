/**
 * Counts of the placed pods that a matcher means. Made when first asked for, then kept up to date; the least recently
 * asked for go.
 */
import type { PodInfo, PodShape } from '../types.ts';
import { MatcherIndex, type NamespaceLabels, type PodMatcher } from './matcher.ts';
import { PodCount } from './topology.ts';

/** Counts that are kept: workloads that are being scheduled at about the same time. */
const maxKept = 1_000;

/** Identical pods that are not placed yet, and the slots where they are expected, by key. */
export interface Expected {
  readonly shape: PodShape;
  readonly slots: ReadonlyMap<string, number>;
}

interface Kept {
  readonly id: string;
  readonly matcher: PodMatcher;
  /** Pods of this shape count as soon as they are expected. */
  readonly expects: PodShape | undefined;
  readonly count: PodCount;
}

export class MatchedPods {
  readonly #byId = new Map<string, Kept>();
  readonly #index = new MatcherIndex<Kept>();
  readonly #ids = new WeakMap<PodShape, Map<string, string>>();
  #idCount = 0;
  /** Changes that will be taken back. A count learns of them only when it is asked for. */
  readonly #supposed: (readonly [shape: PodShape, slot: number, change: number])[] = [];
  /** Of how many of them which count has learnt. */
  readonly #learnt = new Map<Kept, number>();

  /** `placed`: all pods that there are, by shape, with their slots. `expected`: those count, too. */
  of(matcher: PodMatcher, placed: PlacedPods, namespaceLabels: NamespaceLabels, expected?: Expected): PodCount {
    const also = expected && matcher.matches(expected.shape, namespaceLabels) ? expected : undefined;
    const id = also ? this.#idWith(matcher, also.shape) : matcher.id;
    const known = this.#byId.get(id);
    if (known) {
      this.#byId.delete(id);
      this.#byId.set(id, known);
      return this.#upToDate(known, namespaceLabels);
    }
    const count = new PodCount();
    for (const [shape, slots] of placed) {
      if (matcher.matches(shape, namespaceLabels)) for (const slot of slots.values()) count.add(slot, 1);
    }
    for (const slot of also?.slots.values() ?? []) count.add(slot, 1);
    const kept = { id, matcher, expects: also?.shape, count };
    this.#byId.set(id, kept);
    this.#index.add(kept);
    if (this.#byId.size > maxKept) this.#drop(this.#byId.values().next().value!);
    return this.#upToDate(kept, namespaceLabels);
  }

  add(shape: PodShape, slot: number, change: number, namespaceLabels: NamespaceLabels): void {
    for (const { count } of this.#index.matching(shape, namespaceLabels)) count.add(slot, change);
  }

  /** As `add`, of a change that `placed` does not show, and that another one will take back. */
  suppose(shape: PodShape, slot: number, change: number): void {
    this.#supposed.push([shape, slot, change]);
  }

  /** All that was supposed has been taken back. */
  endSupposing(namespaceLabels: NamespaceLabels): void {
    if (this.#learnt.size > 0) {
      for (const kept of this.#learnt.keys()) this.#upToDate(kept, namespaceLabels);
      this.#learnt.clear();
    }
    this.#supposed.length = 0;
  }

  #upToDate(kept: Kept, namespaceLabels: NamespaceLabels): PodCount {
    if (this.#supposed.length === 0) return kept.count;
    for (let i = this.#learnt.get(kept) ?? 0; i < this.#supposed.length; i++) {
      const [shape, slot, change] = this.#supposed[i]!;
      if (kept.matcher.matches(shape, namespaceLabels)) kept.count.add(slot, change);
    }
    this.#learnt.set(kept, this.#supposed.length);
    return kept.count;
  }

  /** As `add`, of pods that are expected. */
  expect(shape: PodShape, slot: number, change: number, namespaceLabels: NamespaceLabels): void {
    for (const { count, expects } of this.#index.matching(shape, namespaceLabels))
      if (expects === shape) count.add(slot, change);
  }

  /** Labels of a namespace have changed. */
  forgetNamespaces(): void {
    for (const kept of [...this.#byId.values()]) if (kept.matcher.asksNamespaces) this.#drop(kept);
  }

  /** A short text for the two: a shape's own is long. */
  #idWith({ id }: PodMatcher, shape: PodShape): string {
    const ids = this.#ids.get(shape) ?? new Map<string, string>();
    if (!ids.has(id)) this.#ids.set(shape, ids.set(id, `expecting ${this.#idCount++}`));
    return ids.get(id)!;
  }

  #drop(kept: Kept): void {
    this.#byId.delete(kept.id);
    this.#index.delete(kept);
  }
}

/** Slots of the pods of each shape, by pod. */
export type PlacedPods = ReadonlyMap<PodShape, ReadonlyMap<PodInfo, number>>;
