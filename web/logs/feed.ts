/**
 * Merges the logs of one or more containers. Each run of a container (an attempt) is read separately, from when it is
 * first seen until it ends.
 */
import { signal } from '@preact/signals';
import { pause } from '../api/persist.ts';
import { attemptLog, type Beginning } from './attempt-log.ts';
import type { Attempt } from './attempts.ts';
import { LineStore } from './line-store.ts';

/** The limits for all logs on a page together. */
const limits = { lines: 50_000, characters: 30_000_000 };
/**
 * The most logs of existing pods to read at once. Over HTTP/1.1, as through `kubectl proxy`, the browser has only six
 * connections per host.
 */
const mostLogs = isHttp1() ? 3 : 50;
/**
 * The most logs of deleted pods to read at once. They finish quickly, so they have their own limit and do not wait for
 * live logs.
 */
const mostKeptLogs = isHttp1() ? 1 : 10;
/** Lines that arrive within this interval are rendered together. */
const showAfterMs = 80;
/** After reading for this long without a pause, yield to the browser. */
const busyMs = 20;

export interface FeedOptions {
  readonly beginning: Beginning;
  /** Reads the log of the previous, finished attempt instead of the current one. */
  readonly previous: boolean;
}

export class LogFeed {
  /** Incremented after {@link store} changes. Changes in quick succession share one increment. */
  readonly changes = signal(0);
  /** The number of logs that are waiting for their first response. */
  readonly loading = signal(0);
  /** The number of logs that have lost their connection. */
  readonly cutOff = signal(0);
  /** The number of logs that are queued until others end. */
  readonly waiting = signal(0);
  readonly problem = signal('');
  readonly store = new LineStore(limits);
  readonly #options: FeedOptions;
  readonly #ending = new AbortController();
  /** The pods' current attempts, by {@link Attempt.id}. */
  #attempts: ReadonlyMap<string, Attempt> = new Map();
  /** The attempt IDs and container IDs of the logs that are being read or have been read. */
  readonly #begun = new Set<string>();
  #reading = 0;
  #readingKept = 0;
  #isFirst = true;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /**
   * Sets the current attempts, and starts reading the new ones or queues them. The chosen beginning applies to the logs
   * that start at once in the first non-empty call, and to those of deleted pods. Other logs are read in full, up to
   * the line limit.
   */
  follow(attempts: readonly Attempt[]): void {
    this.#attempts = new Map(attempts.map((attempt) => [attempt.id, attempt]));
    this.#beginNext();
    if (attempts.length > 0) this.#isFirst = false;
  }

  #beginNext(): void {
    const next = [...this.#attempts.values()].filter(({ id }) => !this.#begun.has(id));
    const kept = next.filter(({ keptLog }) => keptLog);
    const others = next.filter(({ keptLog }) => !keptLog);
    const chosen = [...others.splice(0, mostLogs - this.#reading), ...kept.splice(0, mostKeptLogs - this.#readingKept)];
    for (const attempt of chosen) {
      // Record the container ID too, so that the log is not read again after the pod is deleted.
      this.#begun.add(attempt.id).add(attempt.containerId);
      void this.#readAttempt(attempt, this.#isFirst || attempt.keptLog !== undefined);
    }
    this.waiting.value = others.length + kept.length;
  }

  stop(): void {
    this.#ending.abort();
    clearTimeout(this.#timer);
  }

  async #readAttempt(attempt: Attempt, isFirst: boolean): Promise<void> {
    const { signal } = this.#ending;
    const log = attemptLog({
      attempt,
      beginning: isFirst ? this.#options.beginning : { tailLines: limits.lines },
      previous: this.#options.previous,
      note: isFirst ? '' : startNote(attempt),
      now: () => this.#attempts.get(attempt.id),
      onCutOff: (isCutOff) => {
        this.cutOff.value += isCutOff ? 1 : -1;
      },
      signal,
    });
    const count = (change: number) => {
      if (attempt.keptLog) this.#readingKept += change;
      else this.#reading += change;
    };
    count(1);
    this.loading.value++;
    let isLoading = true;
    const loaded = () => {
      if (isLoading) this.loading.value--;
      isLoading = false;
    };
    let turnMs = performance.now();
    try {
      for await (const lines of log) {
        loaded();
        if (signal.aborted) return;
        this.store.add(lines);
        if (lines.length > 0) this.#changed();
        if (performance.now() - turnMs < busyMs) continue;
        await pause(0);
        turnMs = performance.now();
      }
    } catch (error) {
      if (!signal.aborted) this.problem.value = (error as Error).message;
    } finally {
      loaded();
      count(-1);
      if (!signal.aborted) this.#beginNext();
    }
  }

  #changed(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.changes.value++;
    }, showAfterMs);
  }
}

function startNote({ pod, container, restarts }: Attempt): string {
  const who = `Container ${container} of pod ${pod}`;
  return restarts > 0 ? `${who} restarted (restart ${restarts}).` : `${who} started.`;
}

function isHttp1(): boolean {
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return page?.nextHopProtocol === 'http/1.1';
}
