/**
 * Tracks which pods of a node depend on its lease, and whether they may use their volumes now. Before the agent mounts
 * or starts anything for such a pod, and repeatedly while the pod runs, it checks {@link PodLeases.isUsable}. A process
 * that was suspended thus notices an expired lease before it does harm. This module does no I/O.
 */
import type { LeaseAnswer, LeaseAsk } from './answer.ts';
import { HeldLease, type HeldLeaseState } from './held-lease.ts';
import { stopEarlyMs } from './terms.ts';

export interface PodLeasesOptions {
  /** A clock that keeps running while the machine is suspended. */
  readonly nowMs: () => number;
  /** The lease of a previous agent process since the machine's last boot. */
  readonly lease?: HeldLeaseState | undefined;
  /** The UIDs of the pods that a previous agent process placed under the lease. */
  readonly pods?: readonly string[];
}

export class PodLeases {
  readonly #nowMs: () => number;
  readonly #lease: HeldLease;
  /** For each pod UID, whether any of its volumes may be mounted. */
  readonly #pods: Map<string, boolean>;

  constructor({ nowMs, lease, pods = [] }: PodLeasesOptions) {
    this.#nowMs = nowMs;
    this.#lease = new HeldLease(lease);
    this.#pods = new Map(pods.map((uid) => [uid, true]));
  }

  get state(): HeldLeaseState {
    return this.#lease.state;
  }

  get pods(): string[] {
    return [...this.#pods.keys()];
  }

  has(uid: string): boolean {
    return this.#pods.has(uid);
  }

  /** Places the pod under the lease until {@link forget}. */
  add(uid: string): void {
    if (!this.#pods.has(uid)) this.#pods.set(uid, false);
  }

  /**
   * Records that the pod's volumes may be mounted. Call it before mounting, and only then check that the pod is still
   * wanted, because until this call the lease may move to a new epoch.
   */
  begin(uid: string): void {
    this.#pods.set(uid, true);
  }

  /** Records that all of the pod's volumes are unmounted. */
  released(uid: string): void {
    if (this.#pods.has(uid)) this.#pods.set(uid, false);
  }

  /** Called once the pod is completely removed. */
  forget(uid: string): void {
    this.#pods.delete(uid);
  }

  get leftMs(): number {
    return this.#lease.leftMs(this.#nowMs());
  }

  /**
   * Whether the lease has more than `stopEarlyMs` left. If not, the leased pods must be stopped and none may be
   * started.
   */
  get isUsable(): boolean {
    return this.leftMs > stopEarlyMs;
  }

  ask(): LeaseAsk {
    return this.#lease.ask(this.#nowMs(), this.#hasVolumes);
  }

  take(answer: LeaseAnswer): void {
    this.#lease.take(answer, this.#hasVolumes);
  }

  get #hasVolumes(): boolean {
    return [...this.#pods.values()].some(Boolean);
  }
}
