/**
 * Why pods have fitted nowhere, so that others need not look at all nodes again. Where each node was refused for what it
 * is or holds itself, that counts for all pods that need the same of a node, and only those nodes have to be looked at
 * on which room was freed since. Any other refusal counts for identical pods, as long as nothing changes.
 */
import type { NodeInfo, PodInfo, PodShape } from '../types.ts';
import type { Decider } from './decider.ts';
import { type Diagnosis, refusingPlugins } from './diagnosis.ts';
import { type ClusterEvent, looksAtOneNode } from './plugin.ts';

/** Each has a list of all nodes. */
const maxRemembered = 500;
/** With more than these it is no shorter to look at them than at all. */
const maxFreed = 5_000;

interface Local {
  readonly diagnosis: Diagnosis;
  readonly changes: number;
  /** So many of the freed nodes have been looked at. */
  seen: number;
}

export interface Recalled {
  readonly diagnosis: Diagnosis;
  /** False: it fits nowhere, but its reasons may be others. */
  readonly isExact: boolean;
}

type Judge = Pick<Decider, 'needsOf' | 'areFull'>;

export class KnownRefusals {
  readonly #byShape = new Map<PodShape, Diagnosis>();
  readonly #byNeeds = new Map<string, Local>();
  #freed: NodeInfo[] = [];
  #changes = 0;

  set(pod: PodInfo, diagnosis: Diagnosis, judge: Judge): void {
    if (this.#byShape.size + this.#byNeeds.size >= maxRemembered) this.clear();
    this.#byShape.set(pod.shape, diagnosis);
    if ([...refusingPlugins(diagnosis)].every(looksAtOneNode))
      this.#byNeeds.set(judge.needsOf(pod), { diagnosis, changes: this.#changes, seen: this.#freed.length });
  }

  /** Undefined: nothing is known. */
  get(pod: PodInfo, judge: Judge): Recalled | undefined {
    const diagnosis = this.#byShape.get(pod.shape);
    if (diagnosis) return { diagnosis, isExact: true };
    if (this.#byNeeds.size === 0) return undefined;
    const needs = judge.needsOf(pod);
    const local = this.#byNeeds.get(needs);
    if (!local) return undefined;
    if (judge.areFull(pod, this.#freed.slice(local.seen))) {
      local.seen = this.#freed.length;
      return { diagnosis: local.diagnosis, isExact: local.changes === this.#changes };
    }
    this.#byNeeds.delete(needs);
    return undefined;
  }

  happened(event: ClusterEvent): void {
    if (event.type === 'pod-gone') this.freed(event.node);
    else if (event.type === 'pod-placed') this.#changed();
    else this.clear();
  }

  /** A pod has left the node, or no place is kept for it there any more. */
  freed(node: NodeInfo): void {
    this.#changed();
    if (this.#byNeeds.size > 0 && this.#freed.push(node) > maxFreed) this.clear();
  }

  clear(): void {
    this.#changed();
    if (this.#byNeeds.size > 0) this.#byNeeds.clear();
    if (this.#freed.length > 0) this.#freed = [];
  }

  #changed(): void {
    this.#changes++;
    if (this.#byShape.size > 0) this.#byShape.clear();
  }
}
