/**
 * Tracks nominated pods whose node was chosen on the assumption that other, identical nominated pods are already
 * placed. Until then, a spread or affinity rule may refuse the node. Preempting more would not help, so these pods
 * wait, and are retried when one of the other nominations ends.
 */
import type { PodInfo, PodShape } from './types.ts';

export class NominatedDependents {
  /** The keys of the waiting pods, by shape. */
  readonly #byShape = new Map<PodShape, Set<string>>();
  /** The shapes for which a nomination has ended since the last `takeDue`. */
  readonly #due = new Set<PodShape>();

  add({ key, shape }: PodInfo): void {
    this.#byShape.set(shape, (this.#byShape.get(shape) ?? new Set<string>()).add(key));
  }

  delete({ key, shape }: PodInfo): void {
    const keys = this.#byShape.get(shape);
    if (keys?.delete(key) && keys.size === 0) this.#byShape.delete(shape);
  }

  /** Records that the pod's nomination has ended. Returns whether other pods wait for it. */
  wentAhead(pod: PodInfo): boolean {
    this.delete(pod);
    if (!this.#byShape.has(pod.shape)) return false;
    this.#due.add(pod.shape);
    return true;
  }

  /** Whether at least one of this shape's `nominated` pods is not waiting for the others, or is due for a retry. */
  canMove(shape: PodShape, nominated: number): boolean {
    return nominated > (this.#due.has(shape) ? 0 : (this.#byShape.get(shape)?.size ?? 0));
  }

  /** Removes and returns the keys of the pods to retry now. */
  takeDue(): string[] {
    const keys = [...this.#due].flatMap((shape) => [...(this.#byShape.get(shape) ?? [])]);
    for (const shape of this.#due) this.#byShape.delete(shape);
    this.#due.clear();
    return keys;
  }
}
