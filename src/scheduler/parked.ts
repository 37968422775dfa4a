/**
 * Holds the unschedulable pods. Identical pods form a group and usually share one verdict. When an event may change it,
 * one pod is retried, and the next follows if that one is placed or deleted. A thousand identical pending pods thus
 * cost little more than one.
 */
import { type ClusterEvent, mayBeCured, type Plugin } from './framework/plugin.ts';
import type { PodInfo } from './types.ts';

/** Why a pod fits nowhere. */
export interface Hopeless {
  readonly message: string;
  /** The plugins that refused the pod. If empty, any event may help. */
  readonly refusedBy: ReadonlySet<Plugin>;
  /** Whether the verdict also holds for identical pods. */
  readonly isShared: boolean;
  /** Whether every node is too small or of the wrong kind, so that placing or removing pods cannot help. */
  readonly needsOtherNodes?: boolean;
}

interface Group<W> extends Hopeless {
  readonly shapeId: string;
  /** False if the verdict holds only for the pod that received it, or if an event may have changed it since. */
  isShared: boolean;
  readonly pods: Map<string, W>;
  readonly sinceMs: number;
}

const eventTypes = [
  'node-changed',
  'node-gone',
  'pod-placed',
  'pod-gone',
  'namespace-changed',
  'volume-changed',
  'devices-changed',
] as const satisfies readonly ClusterEvent['type'][];

export class Parked<W extends { readonly pod: PodInfo }> {
  readonly #groups = new Map<string, Group<W>>();
  readonly #concerned = new Map(eventTypes.map((type) => [type, new Set<Group<W>>()]));
  readonly #groupOf = new Map<string, Group<W>>();

  get size(): number {
    return this.#groupOf.size;
  }

  get(key: string): W | undefined {
    return this.#groupOf.get(key)?.pods.get(key);
  }

  /**
   * Returns the verdict on an identical pod, if that verdict can be shared and no event since then may have changed it.
   */
  known(pod: PodInfo): Hopeless | undefined {
    const group = this.#groups.get(pod.shape.id);
    return group?.isShared ? group : undefined;
  }

  add(waiting: W, why: Hopeless, nowMs: number): void {
    const shapeId = waiting.pod.shape.id;
    let group = this.#groups.get(shapeId);
    if (group?.refusedBy !== why.refusedBy) {
      // A newer verdict applies to the whole group.
      const pods = group?.pods ?? new Map<string, W>();
      if (group) this.#forget(group);
      group = { ...why, shapeId, pods, sinceMs: nowMs };
      this.#groups.set(shapeId, group);
      for (const key of pods.keys()) this.#groupOf.set(key, group);
      for (const [type, groups] of this.#concerned) if (concerns(group, type)) groups.add(group);
    }
    group.pods.set(waiting.pod.key, waiting);
    this.#groupOf.set(waiting.pod.key, group);
  }

  delete(key: string): void {
    const group = this.#groupOf.get(key);
    if (!group) return;
    this.#groupOf.delete(key);
    group.pods.delete(key);
    if (group.pods.size === 0) this.#forget(group);
  }

  /** Whether any group waits for events of this type. */
  awaits(type: ClusterEvent['type']): boolean {
    return this.#concerned.get(type)!.size > 0;
  }

  /** Removes and returns the first pod of each group that the event may have made schedulable. */
  curedBy(event: ClusterEvent): W[] {
    const cured: W[] = [];
    for (const group of [...this.#concerned.get(event.type)!]) {
      const [first] = group.pods.values();
      if (!first || !mayCure(group, event, first.pod)) continue;
      group.isShared = false;
      this.delete(first.pod.key);
      cured.push(first);
    }
    return cured;
  }

  /**
   * Removes and returns the next identical pod after `pod` was placed or deleted. Returns undefined while the group's
   * verdict still holds.
   */
  after(pod: PodInfo): W | undefined {
    const group = this.#groups.get(pod.shape.id);
    const [next] = group && !group.isShared ? group.pods.values() : [];
    if (next) this.delete(next.pod.key);
    return next;
  }

  /** Removes and returns the pods of all groups whose verdict dates from `sinceMs` or earlier. */
  olderThan(sinceMs: number): W[] {
    return [...this.#groups.values()]
      .filter((group) => group.sinceMs <= sinceMs)
      .flatMap((group) => this.#dissolve(group));
  }

  /** The time of the oldest verdict; undefined if no pod is parked. */
  get oldestMs(): number | undefined {
    let oldest: number | undefined;
    for (const { sinceMs } of this.#groups.values()) if (oldest === undefined || sinceMs < oldest) oldest = sinceMs;
    return oldest;
  }

  #dissolve(group: Group<W>): W[] {
    this.#forget(group);
    for (const key of group.pods.keys()) this.#groupOf.delete(key);
    return [...group.pods.values()];
  }

  #forget(group: Group<W>): void {
    this.#groups.delete(group.shapeId);
    for (const groups of this.#concerned.values()) groups.delete(group);
  }
}

function concerns({ refusedBy, needsOtherNodes }: Hopeless, type: ClusterEvent['type']): boolean {
  if (needsOtherNodes && (type === 'pod-gone' || type === 'pod-placed')) return false;
  return refusedBy.size === 0 || [...refusedBy].some(({ curedBy }) => !curedBy || curedBy.includes(type));
}

function mayCure({ refusedBy }: Hopeless, event: ClusterEvent, pod: PodInfo): boolean {
  if (refusedBy.size === 0) return true;
  for (const plugin of refusedBy) if (mayBeCured(plugin, event, pod)) return true;
  return false;
}
