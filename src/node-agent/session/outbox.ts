/**
 * Holds a node's reports, such as statuses and events, until a master acknowledges them: only the latest per kind and
 * object, urgent ones first. One batch is in flight at a time, and after a reconnect it is resent before anything
 * newer. Pure.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { StatusUpdate_Kind, type StatusUpdateSchema } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';

export type StatusUpdateInit = MessageInitShape<typeof StatusUpdateSchema> & { readonly kind: StatusUpdate_Kind };

export interface Batch {
  readonly sequence: bigint;
  readonly updates: readonly StatusUpdateInit[];
}

export const MAX_BATCH_UPDATES = 500;
/**
 * While more delayable updates than this are queued, each new update drops the oldest delayed event. This limit never
 * drops statuses.
 */
export const MAX_PENDING_EVENTS = 1000;

function keyOf({ kind, namespace, name, uid }: StatusUpdateInit): string {
  return `${kind}/${namespace}/${name}/${uid}`;
}

export class Outbox {
  readonly #pending = new Map<string, StatusUpdateInit>();
  /** The updates that may be delayed: events, and statuses that a later status of the same pod may replace. */
  readonly #later = new Map<string, StatusUpdateInit>();
  #underWay: Batch | undefined;
  #sequence = 0n;

  /** `canWait` means that the update may be delayed, and skipped if a newer one replaces it. */
  add(update: StatusUpdateInit, canWait = update.kind === StatusUpdate_Kind.EVENT): void {
    const key = keyOf(update);
    // An update that replaces an urgent one is urgent too.
    const isUrgent = !canWait || this.#pending.has(key);
    if (isUrgent) this.#later.delete(key);
    (isUrgent ? this.#pending : this.#later).set(key, update);
    if (update.kind === StatusUpdate_Kind.POD_GONE)
      this.#later.delete(keyOf({ ...update, kind: StatusUpdate_Kind.POD_STATUS }));
    if (this.#later.size > MAX_PENDING_EVENTS) this.#dropEvent();
  }

  #dropEvent(): void {
    for (const [key, { kind }] of this.#later) {
      if (kind !== StatusUpdate_Kind.EVENT) continue;
      this.#later.delete(key);
      return;
    }
  }

  get isEmpty(): boolean {
    return this.#pending.size === 0 && this.#later.size === 0 && !this.#underWay;
  }

  get hasLater(): boolean {
    return this.#later.size > 0;
  }

  get underWay(): Batch | undefined {
    return this.#underWay;
  }

  /**
   * Returns the next batch, or undefined if one is in flight or nothing is queued. Delayable updates come last, and
   * only if `withLater` is set.
   */
  next(withLater: boolean): Batch | undefined {
    if (this.#underWay) return undefined;
    const updates: StatusUpdateInit[] = [];
    for (const waiting of withLater ? [this.#pending, this.#later] : [this.#pending]) {
      for (const [key, update] of waiting) {
        if (updates.length === MAX_BATCH_UPDATES) break;
        updates.push(update);
        waiting.delete(key);
      }
    }
    if (updates.length === 0) return undefined;
    this.#underWay = { sequence: ++this.#sequence, updates };
    return this.#underWay;
  }

  /** Returns the acknowledged batch, or undefined if the sequence is not that of the batch in flight. */
  acknowledge(sequence: bigint): Batch | undefined {
    const batch = this.#underWay;
    if (batch?.sequence !== sequence) return undefined;
    this.#underWay = undefined;
    return batch;
  }
}
