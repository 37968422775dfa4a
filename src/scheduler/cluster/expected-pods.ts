/** Pods that are nominated for a node, by shape: who preempts counts those like itself as being there already. */
import type { PodInfo, PodShape } from '../types.ts';
import type { Expected } from './matched-pods.ts';

export class ExpectedPods {
  /** Slots by key. */
  readonly #byShape = new Map<PodShape, Map<string, number>>();
  readonly #changed: (shape: PodShape, slot: number, change: number) => void;

  constructor(changed: (shape: PodShape, slot: number, change: number) => void) {
    this.#changed = changed;
  }

  /** `slot` undefined: nowhere. @returns where it was expected until now */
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

  /** Undefined: none. */
  of(shape: PodShape): Expected | undefined {
    const slots = this.#byShape.get(shape);
    return slots && { shape, slots };
  }
}
