/** The logs of one container or of many as one: each attempt is read by itself, from when it is first seen to its end. */
import { signal } from '@preact/signals';
import { pause } from '../api/persist.ts';
import { attemptLog, type Beginning } from './attempt-log.ts';
import type { Attempt } from './attempts.ts';
import { LineStore } from './line-store.ts';

/** Of all logs of a page together. */
const limits = { lines: 50_000, characters: 30_000_000 };
/** Logs at a time. Where the browser speaks HTTP/1.1, as through `kubectl proxy`, it has six connections for everything. */
const mostLogs = isHttp1() ? 3 : 50;
/** Of deleted pods, beside those. They end soon, so they do not wait for logs that go on. */
const mostKeptLogs = isHttp1() ? 1 : 10;
/** Lines that come together are shown together. */
const showAfterMs = 80;
/** After this long without a pause the page gets its turn. */
const busyMs = 20;

export interface FeedOptions {
  readonly beginning: Beginning;
  /** The log of the attempt before the present one, which has ended. */
  readonly previous: boolean;
}

export class LogFeed {
  /** Counts up whenever {@link store} has changed. */
  readonly changes = signal(0);
  /** Logs whose first answer is still to come. */
  readonly loading = signal(0);
  /** Logs that have lost their connection. */
  readonly cutOff = signal(0);
  /** Logs that wait until others have ended. */
  readonly waiting = signal(0);
  readonly problem = signal('');
  readonly store = new LineStore(limits);
  readonly #options: FeedOptions;
  readonly #ending = new AbortController();
  /** As pods tell of them now, by {@link Attempt.id}. */
  #attempts: ReadonlyMap<string, Attempt> = new Map();
  /** Those that are read, or have been. */
  readonly #begun = new Set<string>();
  #reading = 0;
  #readingKept = 0;
  #isFirst = true;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** Those that there are now. Who comes while we look is read from its beginning. */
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
      // What was read while its pod was there does not come again once that is deleted.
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
  const who = `${container} of ${pod}`;
  return restarts > 0 ? `${who} restarted (restart ${restarts}).` : `${who} started.`;
}

function isHttp1(): boolean {
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return page?.nextHopProtocol === 'http/1.1';
}
