/**
 * Counts of the placed pods that a matcher means. Made when first asked for, then kept up to date; those that are no
 * longer asked for go.
 */
import type { PodShape } from '../types.ts';
import { MatcherIndex, type NamespaceLabels, type PodMatcher } from './matcher.ts';
import type { PlacedPods } from './placed-pods.ts';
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
  /** Since room was last looked for. */
  wasAsked: boolean;
  /** Of how many supposed changes it has learnt. */
  learnt: number;
}

export class MatchedPods {
  readonly #byId = new Map<string, Kept>();
  readonly #index = new MatcherIndex<Kept>();
  readonly #ids = new WeakMap<PodShape, Map<string, string>>();
  #idCount = 0;
  /** Changes that will be taken back. A count learns of them only when it is asked for. */
  #supposed: (readonly [shape: PodShape, slot: number, change: number])[] = [];
  /** Those that have learnt of some. */
  readonly #misled: Kept[] = [];

  /** `placed`: all pods that there are. `expected`: those count, too. */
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
    if (this.#byId.size >= maxKept) this.#makeRoom();
    this.#byId.set(id, kept);
    this.#index.add(kept);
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
    for (let kept = this.#misled.pop(); kept; kept = this.#misled.pop()) {
      this.#upToDate(kept, namespaceLabels);
      kept.learnt = 0;
    }
    this.#supposed = [];
  }

  #upToDate(kept: Kept, namespaceLabels: NamespaceLabels): PodCount {
    if (this.#supposed.length === 0) return kept.count;
    if (kept.learnt === 0) this.#misled.push(kept);
    while (kept.learnt < this.#supposed.length) {
      const [shape, slot, change] = this.#supposed[kept.learnt++]!;
      if (kept.matcher.matches(shape, namespaceLabels)) kept.count.add(slot, change);
    }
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

  /** The oldest goes; one that was asked for gets a second chance. */
  #makeRoom(): void {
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
