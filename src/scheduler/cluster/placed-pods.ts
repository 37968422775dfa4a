/**
 * Indexes the placed pods by shape, and the shapes by their labels and owner, so that a new count need not test every
 * pod.
 */
import type { PodInfo, PodShape } from '../types.ts';
import type { NamespaceLabels, PodMatcher } from './matcher.ts';

export class PlacedPods {
  /** For each shape, the node's slot by pod key. */
  readonly #byShape = new Map<PodShape, Map<string, number>>();
  readonly #byMark = new Map<string, Set<PodShape>>();

  add({ key, shape }: PodInfo, slot: number): void {
    const alike = this.#byShape.get(shape);
    if (alike) {
      alike.set(key, slot);
      return;
    }
    this.#byShape.set(shape, new Map<string, number>().set(key, slot));
    for (const mark of shape.marks) this.#byMark.set(mark, (this.#byMark.get(mark) ?? new Set<PodShape>()).add(shape));
  }

  delete({ key, shape }: PodInfo): void {
    const alike = this.#byShape.get(shape);
    if (!alike?.delete(key) || alike.size > 0) return;
    this.#byShape.delete(shape);
    for (const mark of shape.marks) {
      const shapes = this.#byMark.get(mark);
      if (shapes?.delete(shape) && shapes.size === 0) this.#byMark.delete(mark);
    }
  }

  /** Yields the node's slot once for each matching pod. */
  *slotsOf(matcher: PodMatcher, namespaceLabels: NamespaceLabels): Iterable<number> {
    const shapes = matcher.mark === undefined ? this.#byShape.keys() : (this.#byMark.get(matcher.mark) ?? []);
    for (const shape of shapes) if (matcher.matches(shape, namespaceLabels)) yield* this.#byShape.get(shape)!.values();
  }
}
