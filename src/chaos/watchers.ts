/** One watcher per way into the cluster, through everything: each goes on from where it was, and must miss nothing. */
import type { RegisterStore, StoreAccess, WatchedEvent } from './types.ts';

export interface WatchLog {
  readonly via: string;
  /** Events after this revision are complete. */
  readonly fromRevision: number;
  readonly events: WatchedEvent[];
  /** How often the watch had to be begun again. */
  resumptions: number;
}

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

/** When a watcher got its events, and when it had a stream. Times are those of the run. */
export interface WatchTimes {
  readonly via: string;
  readonly arrivals: { readonly revision: number; readonly atMs: number }[];
  /** Each attempt to watch. The one that is open has an infinite end. */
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

  /** Before the first write. */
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

  /** Waits until every watcher has come as far as `revision`, for at most `timeoutMs`, then ends them. */
  async stop(revision: number, timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    const behind = () => this.logs.some((log) => (log.events.at(-1)?.revision ?? log.fromRevision) < revision);
    while (behind() && performance.now() < deadlineMs) await new Promise((resolve) => setTimeout(resolve, 20));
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
        // Whatever ended it: the next try goes on from the last event, and the checks tell whether anything was missed.
        failures++;
      }
      stream.endMs = this.#nowMs();
      if (signal.aborted) return;
      log.resumptions++;
      await new Promise((resolve) => setTimeout(resolve, Math.min(maxPauseMs, pauseMs * 2 ** failures)));
    }
  }
}
