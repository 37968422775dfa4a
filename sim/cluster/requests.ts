/**
 * Records what the store's history does not show: which actor requested each deletion, and which writes had an unknown
 * outcome.
 */
import { ApiError } from '../../src/api/status.ts';
import type { GroupVersionResource } from '../../src/api/types.ts';
import { objectKey } from '../../src/apiserver/keys.ts';
import type { ObjectKey } from '../../src/client/types.ts';
import type { EventQueue } from '../event-queue.ts';

/**
 * A write without a response may be committed, or stay invisible to its writer, for this long. Time without a leader
 * does not count, because the write may wait in a log meanwhile.
 */
const uncertainForMs = 45_000;

const isDefinite = (error: unknown) => error instanceof ApiError && error.code < 500;

interface Deletion {
  readonly actor: string;
  readonly sentMs: number;
  readonly propagationPolicy: string | undefined;
  /** The UID precondition, which is recorded only for users' deletions. */
  readonly uid: string | undefined;
}

export class Requests {
  readonly #events: EventQueue;
  /** The deletion requests that are pending or had an unknown outcome, by store key. */
  readonly #deletions = new Map<string, Set<Deletion>>();
  readonly #uncertainSinceMs = new Map<string, number>();
  #leaderlessMs = 0;

  constructor(events: EventQueue) {
    this.#events = events;
  }

  get #nowMs(): number {
    return this.#events.nowMs - this.#leaderlessMs;
  }

  hadNoLeader(durationMs: number): void {
    this.#leaderlessMs += durationMs;
  }

  async deletion(
    actor: string,
    resource: GroupVersionResource,
    key: ObjectKey,
    sent: Promise<void>,
    propagationPolicy?: string,
    uid?: string,
  ): Promise<void> {
    const storeKey = objectKey(resource, key.namespace, key.name);
    const open = this.#deletions.get(storeKey) ?? new Set();
    const request = { actor, sentMs: this.#nowMs, propagationPolicy, uid };
    this.#deletions.set(storeKey, open.add(request));
    await sent.catch((error: unknown) => {
      if (isDefinite(error)) open.delete(request);
      throw error;
    });
    open.delete(request);
  }

  /** Returns the actors whose recent requests could have caused a deletion of this key. */
  deleters(storeKey: string): string[] {
    return [...new Set(this.#recentDeletions(storeKey).map(({ actor }) => actor))];
  }

  /** Whether a user's recent request to delete this object names the policy `Background` or `Foreground`. */
  userCascades(storeKey: string, objectUid: string): boolean {
    return this.#recentDeletions(storeKey).some(
      ({ actor, uid, propagationPolicy: policy }) =>
        actor === 'user' && uid === objectUid && (policy === 'Background' || policy === 'Foreground'),
    );
  }

  #recentDeletions(storeKey: string): Deletion[] {
    return [...(this.#deletions.get(storeKey) ?? [])].filter(({ sentMs }) => this.#isRecent(sentMs));
  }

  /** Observes a write. If its outcome is unknown, {@link isUncertain} returns true for `subject` for a while. */
  write<T>(subject: string, sent: Promise<T>): Promise<T> {
    return sent.catch((error: unknown) => {
      this.failed(subject, error);
      throw error;
    });
  }

  failed(subject: string, error: unknown): void {
    if (!isDefinite(error)) this.#uncertainSinceMs.set(subject, this.#nowMs);
  }

  isUncertain(subject: string): boolean {
    return this.#isRecent(this.#uncertainSinceMs.get(subject) ?? Number.NEGATIVE_INFINITY);
  }

  #isRecent(atMs: number): boolean {
    return this.#nowMs - atMs < uncertainForMs;
  }
}
