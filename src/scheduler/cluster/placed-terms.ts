/**
 * Affinity terms of the pods that are placed, each with how many pods have it where: a new pod is subject to them, too.
 */
import type { AffinityTerm, PodShape } from '../types.ts';
import { MatcherIndex, type NamespaceLabels } from './matcher.ts';
import { PodCount } from './topology.ts';

export interface PlacedTerm extends AffinityTerm {
  /** Those that have it, not those that it means. */
  readonly owners: PodCount;
}

const ids = new WeakMap<AffinityTerm, string>();

/** The same string each time: a new one would have to be hashed. */
function idOf(term: AffinityTerm): string {
  let id = ids.get(term);
  if (id === undefined) {
    id = `${term.topologyKey} ${term.weight} ${term.matcher.id}`;
    ids.set(term, id);
  }
  return id;
}

export class PlacedTerms {
  readonly #byId = new Map<string, PlacedTerm>();
  readonly #index = new MatcherIndex<PlacedTerm>();

  /** `change`: pods that have the terms and have come (or, negative, gone). */
  add(terms: readonly AffinityTerm[], slot: number, change: number): void {
    for (const term of terms) {
      const id = idOf(term);
      let placed = this.#byId.get(id);
      if (!placed) {
        placed = { ...term, owners: new PodCount() };
        this.#byId.set(id, placed);
        this.#index.add(placed);
      }
      placed.owners.add(slot, change);
      if (placed.owners.total > 0) continue;
      this.#byId.delete(id);
      this.#index.delete(placed);
    }
  }

  /** Those that mean the pod. */
  about(pod: PodShape, namespaceLabels: NamespaceLabels): PlacedTerm[] {
    return this.#index.matching(pod, namespaceLabels);
  }
}
