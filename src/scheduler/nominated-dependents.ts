/**
 * Nominated pods whose node was chosen as if identical nominated ones were placed. While those are not, a rule of
 * spread or affinity may refuse them there. That is no reason to preempt others: they wait, and are tried again when
 * one of those is nominated no more.
 */
import type { PodInfo, PodShape } from './types.ts';

export class NominatedDependents {
  /** Keys of those that wait. */
  readonly #byShape = new Map<PodShape, Set<string>>();
  /** Of whose kind one has gone ahead since. */
  readonly #due = new Set<PodShape>();

  add({ key, shape }: PodInfo): void {
    this.#byShape.set(shape, (this.#byShape.get(shape) ?? new Set<string>()).add(key));
  }

  delete({ key, shape }: PodInfo): void {
    const keys = this.#byShape.get(shape);
    if (keys?.delete(key) && keys.size === 0) this.#byShape.delete(shape);
  }

  /** It is placed, or will not be where it was expected. True: others follow it. */
  wentAhead(pod: PodInfo): boolean {
    this.delete(pod);
    if (!this.#byShape.has(pod.shape)) return false;
    this.#due.add(pod.shape);
    return true;
  }

  /** Not all of so many nominated pods of this shape wait for each other. */
  canMove(shape: PodShape, nominated: number): boolean {
    return nominated > (this.#due.has(shape) ? 0 : (this.#byShape.get(shape)?.size ?? 0));
  }

  /** Takes out the keys of those that may have their turn now. */
  takeDue(): string[] {
    const keys = [...this.#due].flatMap((shape) => [...(this.#byShape.get(shape) ?? [])]);
    for (const shape of this.#due) this.#byShape.delete(shape);
    this.#due.clear();
    return keys;
  }
}
