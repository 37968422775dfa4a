/**
 * The logs of a pipeline that have something to read, in turn. A log that is at its end waits for the file system to report a change of its folder. One that
 * is written all the time is not watched, but looked at again after a moment: else every line would be an event.
 */
import { type FSWatcher, watch } from 'node:fs';
import { basename } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { ContainerLog } from '../files/container-log.ts';

/** What is written within this time is read together. */
const gatherMs = 200;
/** So many changes within one such time are those of a busy log. */
const busyChanges = 20;
/** Where the file system cannot report changes. */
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

  /** Its folder is another one, too. */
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
    this.#rest(entry);
    this.#entries.delete(name);
    this.#byLog.delete(entry.log);
    this.#ready = this.#ready.filter((one) => one !== entry);
  }

  /** The next log to read; {@link put} gives it back. */
  take(): ContainerLog | undefined {
    const entry = this.#ready.shift();
    if (!entry) return undefined;
    entry.isQueued = false;
    entry.cancelTimer?.();
    entry.cancelTimer = undefined;
    return entry.log;
  }

  /** `hadSomething`: since it was taken. */
  put(log: ContainerLog, hasMore: boolean, hadSomething: boolean): void {
    const entry = this.#byLog.get(log);
    if (!entry) return;
    const { retryAtMs } = log;
    if (retryAtMs !== undefined) this.#enqueueIn(entry, Math.max(0, retryAtMs - this.#clock.monotonicMs()));
    if (hasMore) this.#enqueue(entry);
    else if (!entry.watcher && !log.hasEnded) this.#await(entry, hadSomething);
  }

  /** Resolves when {@link take} may have something, or when somebody interrupts. */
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

  /** All are read again from where they were sent to. */
  rewind(): void {
    for (const entry of this.#entries.values()) {
      entry.log.rewind();
      this.#enqueue(entry);
    }
  }

  close(): void {
    for (const entry of this.#entries.values()) this.#rest(entry);
  }

  #await(entry: Entry, hadSomething: boolean): void {
    const isBusy = hadSomething && entry.changes > 0;
    entry.changes = 0;
    if (isBusy) this.#enqueueIn(entry, gatherMs);
    // Once more: it may have changed before it was watched.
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
      // It is gone, or the machine has no more watches to give.
      return false;
    }
  }

  #changed(entry: Entry, name: string | null): void {
    entry.changes++;
    this.#enqueueIn(entry, gatherMs);
    // The folder itself may have been deleted or moved. Its successor needs a new watcher.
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

  #rest(entry: Entry): void {
    entry.cancelTimer?.();
    entry.cancelTimer = undefined;
    entry.watcher?.close();
    entry.watcher = undefined;
  }
}
