/**
 * The nominated pods, by {@link PodShape}, which identical pods share. A preempting pod counts the nominated pods of
 * its own shape as already placed.
 */
import type { PodInfo, PodShape } from '../types.ts';
import type { Expected } from './matched-pods.ts';

export class ExpectedPods {
  /** For each shape, the nominated node's slot by pod key. */
  readonly #byShape = new Map<PodShape, Map<string, number>>();
  readonly #changed: (shape: PodShape, slot: number, change: number) => void;

  constructor(changed: (shape: PodShape, slot: number, change: number) => void) {
    this.#changed = changed;
  }

  /** Nominates the pod for `slot`, or for no node if it is undefined. Returns the previous slot. */
  set({ key, shape }: PodInfo, slot: number | undefined): number | undefined {
    const slots = this.#byShape.get(shape);
    const before = slots?.get(key);
    if (before !== undefined) this.#changed(shape, before, -1);
    if (slot !== undefined) {
      this.#byShape.set(shape, (slots ?? new Map<string, number>()).set(key, slot));
      this.#changed(shape, slot, 1);
    } else if (slots?.delete(key) && slots.size === 0) this.#byShape.delete(shape);
    return before;
  }

  /** Returns the nominated pods of this shape, or undefined if there are none. */
  of(shape: PodShape): Expected | undefined {
    const slots = this.#byShape.get(shape);
    return slots && { shape, slots };
  }
}
