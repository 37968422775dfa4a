/**
 * The affinity terms of placed pods, which also constrain new pods. Each term counts the pods that declare it, by node.
 */
import type { AffinityTerm, PodShape } from '../types.ts';
import { MatcherIndex, type NamespaceLabels } from './matcher.ts';
import { PodCount } from './topology.ts';

export interface PlacedTerm extends AffinityTerm {
  /** The pods that declare the term, not those that it matches. */
  readonly owners: PodCount;
}

const ids = new WeakMap<AffinityTerm, string>();

/** Returns the term's ID. It is cached, because a newly built string would have to be hashed on every lookup. */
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

  /**
   * Counts the terms of pods on the node at `slot`. `change` is the number of pods with these terms that were added, or
   * removed if negative.
   */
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

  /** Returns the terms that match the pod. */
  about(pod: PodShape, namespaceLabels: NamespaceLabels): PlacedTerm[] {
    return this.#index.matching(pod, namespaceLabels);
  }
}
