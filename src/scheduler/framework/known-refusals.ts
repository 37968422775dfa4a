/**
 * Why pods have fitted nowhere, so that identical ones need not look at all nodes again. Where each node was refused
 * for what it is or holds itself, only those have to be looked at on which room was freed since.
 */
import type { NodeInfo, PodShape } from '../types.ts';
import { type Diagnosis, refusingPlugins } from './diagnosis.ts';
import { type ClusterEvent, looksAtOneNode } from './plugin.ts';

/** Each has a list of all nodes. */
const maxRemembered = 500;
/** With more than these it is no shorter to look at them than at all. */
const maxFreed = 5_000;

interface Known {
  readonly diagnosis: Diagnosis;
  readonly isLocal: boolean;
  readonly changes: number;
  /** So many of the freed nodes have been looked at. */
  seen: number;
}

export interface Recalled {
  readonly diagnosis: Diagnosis;
  /** False: it still fits nowhere, but the reasons may be others by now. */
  readonly isExact: boolean;
}

export class KnownRefusals {
  readonly #byShape = new Map<PodShape, Known>();
  #freed: NodeInfo[] = [];
  #changes = 0;

  set(shape: PodShape, diagnosis: Diagnosis): void {
    if (this.#byShape.size >= maxRemembered) this.clear();
    const isLocal = [...refusingPlugins(diagnosis)].every(looksAtOneNode);
    this.#byShape.set(shape, { diagnosis, isLocal, changes: this.#changes, seen: this.#freed.length });
  }

  /** `areFull`: each of these nodes is refused for what it is or holds. Undefined: nothing is known. */
  get(shape: PodShape, areFull: (nodes: readonly NodeInfo[]) => boolean): Recalled | undefined {
    const known = this.#byShape.get(shape);
    if (!known) return undefined;
    const { diagnosis } = known;
    if (known.changes === this.#changes) return { diagnosis, isExact: true };
    if (known.isLocal && areFull(this.#freed.slice(known.seen))) {
      known.seen = this.#freed.length;
      return { diagnosis, isExact: false };
    }
    this.#byShape.delete(shape);
    return undefined;
  }

  happened(event: ClusterEvent): void {
    if (event.type === 'pod-gone') this.freed(event.node);
    else if (event.type === 'pod-placed') this.#changes++;
    else this.clear();
  }

  /** A pod has left the node, or no place is kept for it there any more. */
  freed(node: NodeInfo): void {
    this.#changes++;
    if (this.#byShape.size > 0 && this.#freed.push(node) > maxFreed) this.clear();
  }

  clear(): void {
    if (this.#byShape.size > 0) this.#byShape.clear();
    if (this.#freed.length > 0) this.#freed = [];
  }
}
