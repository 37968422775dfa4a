/**
 * Delivers events to watches. A watch first catches up from history, one slice per event loop turn, and then goes live.
 * A live watch gets each applied batch in one call, and watches of the same range share the events. A slow consumer
 * pauses its watch, which then buffers nothing and catches up later, unless compaction overtakes and closes it.
 *
 * Invariant: a watch sees every event in its range from its start revision on, once and in order, until it is cancelled
 * or closed.
 */
import { type Clock, systemClock } from '../lib/clock.ts';
import { covers } from './command.ts';
import { maxCatchUpEvents, maxCatchUpVersions, maxWatches, progressIntervalMs } from './limits.ts';
import { RevisionLog } from './revision-log.ts';
import { firstRevision, type State } from './state.ts';
import type { AppliedEvent } from './transaction.ts';
import type { Watch, WatchBatch, WatchEvent, WatchHandlers, WatchRequest } from './types.ts';
import { StoreError } from './types.ts';
import { isTombstone, type Version } from './version.ts';
import { type WatcherGroup, WatcherIndex } from './watcher-index.ts';

interface Watcher {
  readonly request: WatchRequest;
  readonly handlers: WatchHandlers;
  /** The first revision to deliver next. For a live watcher it can lag behind; see `#nextOfLive`. */
  nextRevision: number;
  phase: 'catching-up' | 'live' | 'paused' | 'ended';
  /** Whether its next slice of history is already scheduled. */
  scheduled: boolean;
  progressWanted: boolean;
  /** When the watcher was created, or last received events or progress. */
  deliveredAtMs: number;
  cancelTimer: (() => void) | undefined;
}

export class WatchHub {
  #state: State;
  readonly #clock: Clock;
  readonly #watchers = new Set<Watcher>();
  readonly #live = new WatcherIndex<Watcher>();
  readonly #log = new RevisionLog();
  #batch: WatchEvent[] = [];
  #flushing = false;
  #compactedRevision = firstRevision;
  /** From this revision on, the log has every event that is not compacted. */
  #logBegins = firstRevision;
  /** Every live watch has received all of its events up to this revision. */
  #deliveredRevision: number;
  readonly #progress = new Set<Watcher>();

  constructor(state: State, clock: Clock = systemClock) {
    this.#state = state;
    this.#clock = clock;
    this.#deliveredRevision = state.revision;
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** Records an applied event. Watchers receive it at the end of the batch. */
  record(event: AppliedEvent): void {
    this.#batch.push(event);
    this.#log.push(event.current);
  }

  /** Ends a batch, and delivers its events to the live watches. */
  flush(): void {
    this.#noticeCompaction();
    if (this.#batch.length > 0) {
      this.#flushing = true;
      this.#deliverLive();
      this.#flushing = false;
    }
    this.#deliveredRevision = this.#state.revision;
    this.#reportProgress();
  }

  watch(request: WatchRequest, handlers: WatchHandlers): Watch {
    const nextRevision = request.startRevision ?? this.#state.revision + 1;
    this.#checkNotCompacted(nextRevision, 'compacted');
    if (this.#watchers.size >= maxWatches)
      throw new StoreError('unavailable', `the limit of ${maxWatches} open watches has been reached`);
    const watcher: Watcher = {
      request,
      handlers,
      nextRevision,
      phase: 'catching-up',
      scheduled: false,
      progressWanted: false,
      deliveredAtMs: this.#clock.monotonicMs(),
      cancelTimer: undefined,
    };
    this.#watchers.add(watcher);
    if (nextRevision > this.#state.revision) this.#goLive(watcher);
    else this.#schedule(watcher);
    if (request.progressNotify) this.#startTimer(watcher);
    return {
      cancel: () => this.#end(watcher),
      pause: () => this.#pause(watcher),
      resume: () => this.#resume(watcher),
      requestProgress: () => this.#requestProgress(watcher),
      nextRevision: () => (watcher.phase === 'live' ? this.#nextOfLive(watcher) : watcher.nextRevision),
    };
  }

  /** Called when a snapshot replaces the state with a later one. Watches catch up from its history. */
  restored(state: State): void {
    this.flush();
    const seenRevision = this.#state.revision;
    this.#state = state;
    this.#log.rebuild(state);
    const hasAll = state.keepsDeletions || state.compactedRevision === firstRevision;
    this.#logBegins = hasAll ? state.compactedRevision : state.compactedRevision + 1;
    for (const watcher of [...this.#watchers]) {
      // Watches that are not live check the new state when they next catch up.
      if (watcher.phase !== 'live') continue;
      watcher.nextRevision = Math.max(watcher.nextRevision, seenRevision + 1);
      if (watcher.nextRevision > state.revision) continue;
      this.#live.delete(watcher.request, watcher);
      watcher.phase = 'catching-up';
      this.#schedule(watcher);
    }
    this.#deliveredRevision = state.revision;
    this.#noticeCompaction();
  }

  #deliverLive(): void {
    const batch = this.#batch;
    this.#batch = [];
    const parts = new Map<WatcherGroup<Watcher>, WatchEvent[]>();
    for (const event of batch) {
      this.#live.forEachGroup(event.current.key, (group) => {
        if (!passes(group.filters, event)) return;
        const part = parts.get(group);
        if (part) part.push(event);
        else parts.set(group, [event]);
      });
    }
    const revision = batch.at(-1)!.current.modRevision;
    for (const [group, events] of parts) {
      const shared: WatchBatch = { events, revision, encodings: [] };
      // Iterates over a copy, because a handler may cancel, pause or start any watch.
      for (const watcher of [...group.watchers]) if (watcher.phase === 'live') this.#deliver(watcher, shared);
    }
  }

  /** Delivers the events that the watcher has not seen yet. */
  #deliver(watcher: Watcher, batch: WatchBatch): void {
    const { nextRevision } = watcher;
    if (batch.revision < nextRevision) return;
    watcher.nextRevision = batch.revision + 1;
    let told = batch;
    if (batch.events[0]!.current.modRevision < nextRevision) {
      const events = batch.events.filter((event) => event.current.modRevision >= nextRevision);
      told = { events, revision: batch.revision, encodings: [] };
    }
    if (told.events.length === 0) return;
    watcher.deliveredAtMs = this.#clock.monotonicMs();
    watcher.handlers.onEvents(told.events, told.revision, told);
  }

  #schedule(watcher: Watcher): void {
    if (watcher.scheduled) return;
    watcher.scheduled = true;
    setImmediate(() => {
      watcher.scheduled = false;
      this.#catchUp(watcher);
    });
  }

  /** Delivers one slice of history. */
  #catchUp(watcher: Watcher): void {
    if (watcher.phase !== 'catching-up') return;
    if (this.#closeIfCompacted(watcher, 'compacted')) return;
    const isInState = watcher.nextRevision > this.#state.compactedRevision;
    const { events, nextRevision } =
      watcher.request.end === undefined && isInState ? this.#historyOfKey(watcher) : this.#historyOfRange(watcher);
    if (events.length > 0) this.#deliver(watcher, { events, revision: nextRevision - 1, encodings: [] });
    // Records the progress first, then stops if the handler has paused or cancelled the watch.
    watcher.nextRevision = Math.max(watcher.nextRevision, nextRevision);
    if ((watcher as Watcher).phase !== 'catching-up') return;
    if (watcher.nextRevision > this.#state.revision) this.#goLive(watcher);
    else this.#schedule(watcher);
  }

  #historyOfRange({ request, nextRevision: from }: Watcher): { events: WatchEvent[]; nextRevision: number } {
    const events: WatchEvent[] = [];
    let place = this.#log.placeOf(from);
    const lastPlace = place + maxCatchUpVersions;
    let revision = 0;
    for (; ; place++) {
      const version = this.#log.at(place);
      if (!version) return { events, nextRevision: this.#state.revision + 1 };
      const isFull = events.length >= maxCatchUpEvents || place >= lastPlace;
      // A revision is never split across calls.
      if (isFull && version.modRevision !== revision) return { events, nextRevision: version.modRevision };
      revision = version.modRevision;
      if (!covers(request, version.key)) continue;
      const event = eventOf(version, this.#state.before(version));
      if (passes(request.filters, event)) events.push(event);
    }
  }

  /** Reads a single-key watch's events from that key's own history, which compaction keeps short. */
  #historyOfKey({ request, nextRevision: from }: Watcher): { events: WatchEvent[]; nextRevision: number } {
    const events: WatchEvent[] = [];
    let nextRevision = this.#state.revision + 1;
    this.#state.forEachVersion({ key: request.key }, (version, previous) => {
      if (version.modRevision < from || version.modRevision >= nextRevision) return;
      const isFull = events.length >= maxCatchUpEvents;
      if (isFull && version.modRevision !== events.at(-1)!.current.modRevision) {
        nextRevision = version.modRevision;
        return;
      }
      const event = eventOf(version, previous);
      if (passes(request.filters, event)) events.push(event);
    });
    return { events, nextRevision };
  }

  #goLive(watcher: Watcher): void {
    watcher.phase = 'live';
    this.#live.add(watcher.request, watcher);
    if (watcher.progressWanted) this.#requestProgress(watcher);
  }

  /**
   * Returns a live watch's next revision. It has missed nothing, because the revisions since its last event had no
   * event for it.
   */
  #nextOfLive(watcher: Watcher): number {
    return Math.max(watcher.nextRevision, this.#deliveredRevision + 1);
  }

  #pause(watcher: Watcher): void {
    if (watcher.phase === 'ended' || watcher.phase === 'paused') return;
    if (watcher.phase === 'live') {
      this.#live.delete(watcher.request, watcher);
      watcher.nextRevision = this.#nextOfLive(watcher);
    }
    watcher.phase = 'paused';
  }

  #resume(watcher: Watcher): void {
    if (watcher.phase !== 'paused') return;
    watcher.phase = 'catching-up';
    this.#schedule(watcher);
  }

  #end(watcher: Watcher): void {
    if (watcher.phase === 'ended') return;
    if (watcher.phase === 'live') this.#live.delete(watcher.request, watcher);
    watcher.phase = 'ended';
    this.#watchers.delete(watcher);
    this.#progress.delete(watcher);
    watcher.cancelTimer?.();
  }

  // --- progress ---

  #requestProgress(watcher: Watcher): void {
    if (watcher.phase === 'ended') return;
    watcher.progressWanted = true;
    if (watcher.phase !== 'live') return;
    this.#progress.add(watcher);
    if (!this.#flushing && this.#batch.length === 0) this.#reportProgress();
  }

  /** Must be called only between batches, when the live watches have received every event. */
  #reportProgress(): void {
    if (this.#progress.size === 0 || this.#flushing) return;
    const wanting = [...this.#progress];
    this.#progress.clear();
    for (const watcher of wanting) {
      // A watch that was paused meanwhile gets its progress when it is live again.
      if (watcher.phase !== 'live') continue;
      watcher.progressWanted = false;
      watcher.deliveredAtMs = this.#clock.monotonicMs();
      watcher.handlers.onProgress?.(this.#state.revision);
    }
  }

  #startTimer(watcher: Watcher): void {
    const sleep = (): void => {
      const dueMs = watcher.deliveredAtMs + progressIntervalMs - this.#clock.monotonicMs();
      if (dueMs <= 0) this.#requestProgress(watcher);
      watcher.cancelTimer = this.#clock.setTimer(dueMs > 0 ? dueMs : progressIntervalMs, sleep);
    };
    sleep();
  }

  // --- compaction ---

  #noticeCompaction(): void {
    const { compactedRevision } = this.#state;
    if (compactedRevision === this.#compactedRevision) return;
    this.#compactedRevision = compactedRevision;
    this.#log.forgetBefore(compactedRevision);
    for (const watcher of [...this.#watchers]) if (watcher.phase === 'paused') this.#closeIfCompacted(watcher, 'slow');
  }

  #closeIfCompacted(watcher: Watcher, code: 'compacted' | 'slow'): boolean {
    try {
      this.#checkNotCompacted(watcher.nextRevision, code);
      return false;
    } catch (error) {
      this.#end(watcher);
      watcher.handlers.onClose(error as StoreError);
      return true;
    }
  }

  /**
   * As in etcd, the compacted revision's own events can be watched, because clients resume from the revision that they
   * listed. If compaction did not keep that revision's tombstones, only the revision log has them, until it is rebuilt
   * from a snapshot.
   */
  #checkNotCompacted(nextRevision: number, code: 'compacted' | 'slow'): void {
    const { compactedRevision } = this.#state;
    const resumeRevision = Math.max(compactedRevision, this.#logBegins);
    if (nextRevision >= resumeRevision || compactedRevision === firstRevision) return;
    const message = `revision ${nextRevision} cannot be watched: everything before ${resumeRevision} was compacted`;
    throw new StoreError(code, message, { resumeRevision });
  }
}

function eventOf(current: Version, before: Version | undefined): WatchEvent {
  const previous = before && !isTombstone(before) ? before : undefined;
  return { type: isTombstone(current) ? 'delete' : 'put', current, previous };
}

function passes(filters: WatchRequest['filters'], event: WatchEvent): boolean {
  return !filters || !(event.type === 'put' ? filters.noPut : filters.noDelete);
}
