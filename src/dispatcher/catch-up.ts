/**
 * Ensures that a session's first assignments include every pod that was committed before it began. An agent may come
 * from a master that was ahead of this one, and a full set that lacks a running pod would make it stop that pod. Before
 * a session gets its assignments, the pods are therefore read linearizably, and the session waits until the watch has
 * caught up. Sessions that arrive together share one read.
 */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { AssignmentSource } from './assignment-source.ts';
import { maxCatchUpPods } from './limits.ts';
import { type RetryOptions, retry } from './retry.ts';

/**
 * Stands in for each listed pod with a stub that has only its revision. Decoding every pod for each new session would
 * keep a master busy for too long.
 */
const onlyRevision = (revision: number) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { resourceVersion: String(revision) },
});

export class CatchUp {
  readonly #client: ApiClient;
  readonly #source: AssignmentSource;
  readonly #options: RetryOptions;
  /** The next read, which has not started yet. A caller that shares it sees everything committed before its call. */
  #next: Promise<void> | undefined;
  #running: Promise<unknown> = Promise.resolve();

  constructor(client: ApiClient, source: AssignmentSource, options: RetryOptions) {
    this.#client = client;
    this.#source = source;
    this.#options = options;
  }

  /** Resolves once the source knows of every pod that was committed when this was called. */
  async wait(signal: AbortSignal): Promise<void> {
    await this.#source.ready(signal);
    if (!this.#next) {
      const read = this.#running.then(() => {
        this.#next = undefined;
        return retry(this.#options, () => this.#latestPodRevision());
      });
      this.#next = read.then((revision) => this.#source.podsReached(revision, this.#options.signal));
      // A failed read rejects its own waiters, but must not fail the next read.
      this.#running = read.catch(() => undefined);
    }
    await this.#next;
  }

  async #latestPodRevision(): Promise<number> {
    const {
      items,
      resourceVersion,
      continue: more,
    } = await this.#client.list<Pod>(resources.pods, {
      limit: maxCatchUpPods,
      known: onlyRevision,
      signal: this.#options.signal,
    });
    // If the list is incomplete, return the store's revision, which the watch reaches at its next bookmark. Otherwise
    // return the newest pod's revision, which avoids that wait.
    if (more) return Number(resourceVersion);
    return Math.max(0, ...items.map(({ metadata }) => Number(metadata?.resourceVersion ?? 0)));
  }
}
