/** Runs one watcher per endpoint for the whole run. Each resumes from its last event, and must not miss any. */

import { backoffMs } from '../lib/async/backoff.ts';
import { waitUntil } from '../lib/async/poll.ts';
import { sleep } from '../lib/async/sleep.ts';
import type { RegisterStore, StoreAccess, WatchedEvent } from './types.ts';

export interface WatchLog {
  readonly via: string;
  /** The log must contain every event after this revision. */
  readonly fromRevision: number;
  readonly events: WatchedEvent[];
  /** How many times the watch was restarted. */
  resumptions: number;
}

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** When a watcher received its events and when its streams were open, in milliseconds since the run began. */
export interface WatchTimes {
  readonly via: string;
  readonly arrivals: { readonly revision: number; readonly atMs: number }[];
  /** One entry per watch attempt. The `endMs` of an open stream is infinite. */
  readonly streams: { readonly startMs: number; endMs: number }[];
}

const pauseMs = 100;
const maxPauseMs = 1_000;

export class Watchers {
  readonly logs: WatchLog[] = [];
  readonly times: WatchTimes[] = [];
  readonly #nowMs: () => number;
  readonly #stores: RegisterStore[];
  readonly #controller = new AbortController();
  readonly #running: Promise<void>[] = [];

  constructor(access: StoreAccess, nowMs = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#stores = access.openEach();
  }

  /** Must be called before the first write. */
  async start(): Promise<void> {
    const { revision } = await this.#stores[0]!.list();
    for (const store of this.#stores) {
      const log: WatchLog = { via: store.via, fromRevision: revision, events: [], resumptions: 0 };
      this.logs.push(log);
      const times: WatchTimes = { via: store.via, arrivals: [], streams: [] };
      this.times.push(times);
      this.#running.push(this.#follow(store, log, times));
    }
  }

  /** Waits at most `timeoutMs` until every watcher has reached `revision`, then stops the watchers. */
  async stop(revision: number, timeoutMs: number): Promise<void> {
    const behind = () => this.logs.some((log) => (log.events.at(-1)?.revision ?? log.fromRevision) < revision);
    await waitUntil(() => !behind(), { intervalMs: 20, timeoutMs });
    this.#controller.abort();
    for (const store of this.#stores) store.close();
    await Promise.all(this.#running);
  }

  async #follow(store: RegisterStore, log: WatchLog, times: WatchTimes): Promise<void> {
    const { signal } = this.#controller;
    let failures = 0;
    while (!signal.aborted) {
      const from = log.events.at(-1)?.revision ?? log.fromRevision;
      const stream = { startMs: this.#nowMs(), endMs: Number.POSITIVE_INFINITY };
      times.streams.push(stream);
      try {
        for await (const event of store.watch(from, signal)) {
          log.events.push(event);
          times.arrivals.push({ revision: event.revision, atMs: this.#nowMs() });
          failures = 0;
        }
      } catch {
        // After any error, the next attempt resumes from the last event. The checks detect missed events.
        failures++;
      }
      stream.endMs = this.#nowMs();
      if (signal.aborted) return;
      log.resumptions++;
      await sleep(backoffMs(failures, pauseMs, maxPauseMs));
    }
  }
}
