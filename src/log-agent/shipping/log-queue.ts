/**
 * A round-robin queue of a pipeline's logs that have data to read. A fully read log waits for a file system event on
 * its directory. A busy log is polled instead, because watching it would cause an event for every line.
 */
import { type FSWatcher, watch } from 'node:fs';
import { basename } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { ContainerLog } from '../files/container-log.ts';

/** Changes within this time are read together. */
const gatherMs = 200;
/** A log with this many changes since it was last watched or polled counts as busy. */
const busyChanges = 20;
/** The polling interval for a directory that cannot be watched. */
const unwatchedMs = 1_000;

interface Entry {
  readonly log: ContainerLog;
  watcher: FSWatcher | undefined;
  changes: number;
  isQueued: boolean;
  cancelTimer: (() => void) | undefined;
  dueMs: number;
}

export class LogQueue {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  readonly #byLog = new Map<ContainerLog, Entry>();
  #ready: Entry[] = [];
  #wakeUp: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(name: string, log: ContainerLog): void {
    const entry = { log, watcher: undefined, changes: 0, isQueued: false, cancelTimer: undefined, dueMs: 0 };
    this.#entries.set(name, entry);
    this.#byLog.set(log, entry);
    this.#enqueue(entry);
  }

  get(name: string): ContainerLog | undefined {
    return this.#entries.get(name)?.log;
  }

  /** Renames an entry whose directory has moved, and drops its old watcher. */
  rename(from: string, to: string): void {
    const entry = this.#entries.get(from);
    if (!entry) return;
    this.#entries.delete(from);
    this.#entries.set(to, entry);
    entry.watcher?.close();
    entry.watcher = undefined;
    this.#enqueue(entry);
  }

  remove(name: string): void {
    const entry = this.#entries.get(name);
    if (!entry) return;
    this.#stopWatching(entry);
    this.#entries.delete(name);
    this.#byLog.delete(entry.log);
    this.#ready = this.#ready.filter((one) => one !== entry);
  }

  /** Returns the next log to read. The caller hands it back with {@link put}. */
  take(): ContainerLog | undefined {
    const entry = this.#ready.shift();
    if (!entry) return undefined;
    entry.isQueued = false;
    entry.cancelTimer?.();
    entry.cancelTimer = undefined;
    return entry.log;
  }

  /** `hadSomething` is whether the read since {@link take} returned data. */
  put(log: ContainerLog, hasMore: boolean, hadSomething: boolean): void {
    const entry = this.#byLog.get(log);
    if (!entry) return;
    const { retryAtMs } = log;
    if (retryAtMs !== undefined) this.#enqueueIn(entry, Math.max(0, retryAtMs - this.#clock.monotonicMs()));
    if (hasMore) this.#enqueue(entry);
    else if (!entry.watcher && !log.hasEnded) this.#await(entry, hadSomething);
  }

  /** Resolves when {@link take} may return a log, or when `interrupt` is called. */
  ready(): Promise<void> {
    if (this.#ready.length > 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wakeUp = resolve;
    });
  }

  interrupt(): void {
    this.#wakeUp?.();
    this.#wakeUp = undefined;
  }

  /** Rewinds all logs to their saved positions and queues them. */
  rewind(): void {
    for (const entry of this.#entries.values()) {
      entry.log.rewind();
      this.#enqueue(entry);
    }
  }

  close(): void {
    for (const entry of this.#entries.values()) this.#stopWatching(entry);
  }

  #await(entry: Entry, hadSomething: boolean): void {
    const isBusy = hadSomething && entry.changes > 0;
    entry.changes = 0;
    if (isBusy) this.#enqueueIn(entry, gatherMs);
    // Read once more, because the log may have changed before the watch began.
    else if (this.#watch(entry)) this.#enqueue(entry);
    else this.#enqueueIn(entry, unwatchedMs);
  }

  #watch(entry: Entry): boolean {
    try {
      const watcher = watch(entry.log.folder, (_, name) => this.#changed(entry, name));
      watcher.on('error', () => {
        watcher.close();
        entry.watcher = undefined;
        this.#enqueueIn(entry, unwatchedMs);
      });
      entry.watcher = watcher;
      return true;
    } catch {
      // Watching fails, for example, if the directory is gone or the system's watch limit is reached.
      return false;
    }
  }

  #changed(entry: Entry, name: string | null): void {
    entry.changes++;
    this.#enqueueIn(entry, gatherMs);
    // Drop the watcher if the log is busy, or if the directory itself may have been deleted or moved.
    if (entry.changes < busyChanges && name !== basename(entry.log.folder)) return;
    entry.watcher?.close();
    entry.watcher = undefined;
  }

  #enqueue(entry: Entry): void {
    entry.cancelTimer?.();
    entry.cancelTimer = undefined;
    if (entry.isQueued) return;
    entry.isQueued = true;
    this.#ready.push(entry);
    this.interrupt();
  }

  #enqueueIn(entry: Entry, delayMs: number): void {
    const dueMs = this.#clock.monotonicMs() + delayMs;
    if (entry.isQueued || (entry.cancelTimer && entry.dueMs <= dueMs)) return;
    entry.cancelTimer?.();
    entry.dueMs = dueMs;
    entry.cancelTimer = this.#clock.setTimer(delayMs, () => {
      entry.cancelTimer = undefined;
      this.#enqueue(entry);
    });
  }

  #stopWatching(entry: Entry): void {
    entry.cancelTimer?.();
    entry.cancelTimer = undefined;
    entry.watcher?.close();
    entry.watcher = undefined;
  }
}
