/**
 * Caches why pods fit nowhere, so that similar pods need not scan all nodes again. If only node-local filters refused,
 * the result holds for all pods with the same needs, and only nodes with newly freed capacity must be checked. Any
 * other result holds for identical pods until the cluster changes. An event other than `pod-placed` or `pod-gone`
 * clears the whole cache.
 */
import type { NodeInfo, PodInfo, PodShape } from '../types.ts';
import type { Decider } from './decider.ts';
import { type Diagnosis, refusingPlugins } from './diagnosis.ts';
import { type ClusterEvent, looksAtOneNode } from './plugin.ts';

/** The maximum number of cached results. It is limited because each result lists all nodes. */
const maxRemembered = 500;
/** Beyond this many freed nodes the cache is cleared, because checking them all would be no faster than a full scan. */
const maxFreed = 5_000;

interface Local {
  readonly diagnosis: Diagnosis;
  readonly changes: number;
  /** The number of entries in `#freed` that have been checked. */
  seen: number;
}

export interface Recalled {
  readonly diagnosis: Diagnosis;
  /** If false, the pod still fits nowhere, but the reasons may have changed. */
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

  /** Returns the cached reasons why the pod fits nowhere, or undefined on a cache miss. */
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

  /** Records that a pod left the node, or that a nomination for it ended. */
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
