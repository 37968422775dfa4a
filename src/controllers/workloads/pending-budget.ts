/**
 * Limits the memory used by workloads' Pending pods. Nodes limit how many pods run, but nothing else limits how many
 * wait: `replicas: 2147483647` would fill the heap of every master.
 *
 * A workload may hold as much of the budget as it leaves free, so the first gets half, the next a quarter, and none
 * locks the others out. It gets more pods as its Pending ones start.
 */
import { getHeapStatistics } from 'node:v8';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Informer } from '../../client/informer.ts';
import { controllerOf } from '../shared/owners.ts';

const heapShare = 1 / 8;
/** The fixed overhead per object in caches, indexes and the scheduler. */
const objectBytes = 4 << 10;
/**
 * A workload may use this many bytes for Pending pods, and have at least one such pod, even when the budget is used up.
 */
const guaranteedBytes = 64 << 10;
/** The maximum total size of the pods created in one reconcile. */
const burstBytes = 8 << 20;

/** Estimates the pod's memory use, including the claims that are created for it. */
export function podBytes({ metadata, spec }: Pod): number {
  const claims = spec?.volumes?.filter((volume) => volume.persistentVolumeClaim || volume.ephemeral).length ?? 0;
  const objects = 1 + claims + (spec?.resourceClaims?.length ?? 0);
  return objects * objectBytes + 2 * JSON.stringify([metadata?.labels, metadata?.annotations, spec]).length;
}

const budgets = new WeakMap<Informer<Pod>, PendingBudget>();

export class PendingBudget {
  readonly #limitBytes: number;
  /**
   * The number of each owner's Pending or reserved pods, and the size at which each is charged, by owner UID. The size
   * is the largest among the first pod seen and the owner's create requests.
   */
  readonly #owners = new Map<string, { count: number; eachBytes: number }>();
  /** Maps the UID of each Pending pod that has a controller to the UID of that controller. */
  readonly #charged = new Map<string, string>();
  #usedBytes = 0;

  /** The budget of all controllers that share this cache. */
  static of(pods: Informer<Pod>): PendingBudget {
    const budget = budgets.get(pods) ?? new PendingBudget(pods, getHeapStatistics().heap_size_limit * heapShare);
    budgets.set(pods, budget);
    return budget;
  }

  constructor(pods: Pick<Informer<Pod>, 'attach'>, limitBytes: number) {
    this.#limitBytes = limitBytes;
    // Handlers receive the existing pods in the order of attachment, so the budget is complete before the first
    // reconcile of any loop that owns pods.
    void pods.attach({
      add: (pod) => this.#charge(pod, chargedOwner(pod)),
      update: (pod) => this.#charge(pod, chargedOwner(pod)),
      delete: (pod) => this.#charge(pod, undefined),
    });
  }

  /** How many pods of this size the owner may create now. */
  room(ownerUid: string, bytes: number): number {
    const { count = 0, eachBytes = 0 } = this.#owners.get(ownerUid) ?? {};
    const each = Math.max(bytes, eachBytes);
    const shareBytes = (this.#limitBytes - this.#usedBytes + count * eachBytes) / 2;
    const fitting = (room: number) => Math.max(1, Math.floor(room / each));
    return Math.max(0, Math.min(fitting(Math.max(shareBytes, guaranteedBytes)) - count, fitting(burstBytes)));
  }

  /** Counts pods while `create` runs, because the cache does not show them yet. */
  async reserve<R>(ownerUid: string, count: number, bytes: number, create: () => Promise<R>): Promise<R> {
    this.#change(ownerUid, count, bytes);
    try {
      return await create();
    } finally {
      this.#change(ownerUid, -count, bytes);
    }
  }

  #charge(pod: Pod, ownerUid: string | undefined): void {
    const uid = pod.metadata?.uid ?? '';
    const before = this.#charged.get(uid);
    if (before === ownerUid) return;
    if (before !== undefined) this.#change(before, -1, 0);
    this.#charged.delete(uid);
    if (ownerUid === undefined) return;
    this.#charged.set(uid, ownerUid);
    this.#change(ownerUid, 1, this.#owners.has(ownerUid) ? 0 : podBytes(pod));
  }

  #change(uid: string, by: number, bytes: number): void {
    const owner = this.#owners.get(uid) ?? { count: 0, eachBytes: 0 };
    this.#usedBytes -= owner.count * owner.eachBytes;
    owner.count += by;
    owner.eachBytes = Math.max(owner.eachBytes, bytes);
    this.#usedBytes += owner.count * owner.eachBytes;
    if (owner.count > 0) this.#owners.set(uid, owner);
    else this.#owners.delete(uid);
  }
}

function chargedOwner(pod: Pod): string | undefined {
  return (pod.status?.phase ?? 'Pending') === 'Pending' ? controllerOf(pod)?.uid : undefined;
}
