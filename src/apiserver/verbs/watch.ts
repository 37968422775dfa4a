/**
 * Watches a collection or a single object. See Kubernetes API concepts, "Efficient detection of changes" and "Streaming
 * lists". The consumer pulls batches from a bounded queue. If the queue overflows, the watch ends.
 */

import { setMaxListeners } from 'node:events';
import { getHeapStatistics } from 'node:v8';
import type { ResourceDefinition } from '../../api/definition.ts';
import { invalid } from '../../api/meta/field-error.ts';
import { ApiError } from '../../api/status.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { lacksPrevious } from '../../store/lacks-previous.ts';
import { StoreError, type WatchEvent as StoreEvent } from '../../store/types.ts';
import type { ApiCore } from '../core.ts';
import { readable, readableAll } from '../custom-resources/stored-form.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { objectFilter, type SelectorOptions } from '../object-filter.ts';
import { decodeLean, deletedRecord, type ObjectRecord, recordOf } from '../object-record.ts';
import { awaitFreshness, type Freshness, readFreshness } from '../resource-version.ts';
import { fromStoreError } from '../store-errors.ts';
import { authorize, resolve, storageNamespace, type Target } from '../target.ts';
import type { RequestContext } from '../types.ts';

export interface WatchRequest extends SelectorOptions {
  readonly resourceVersion?: string | undefined;
  readonly resourceVersionMatch?: string | undefined;
  readonly sendInitialEvents?: boolean | undefined;
  readonly allowWatchBookmarks?: boolean | undefined;
  /** Defaults to {@link defaultBookmarkMs}. */
  readonly bookmarkIntervalMs?: number | undefined;
  /** Receives a function that queues a bookmark at once. Only for consumers in this process. */
  readonly offerBookmarks?: ((sendBookmark: () => void) => void) | undefined;
  /** Whether the consumer is an in-process informer, which may fall behind but never stalls. */
  readonly isInformer?: boolean | undefined;
  /**
   * When this signal aborts, the watch ends after the initial and the queued events. It sends no ERROR: client-go
   * relists after an ERROR, but resumes from the last event after a normal end.
   */
  readonly until?: AbortSignal | undefined;
  /** If absent or 0, a random time between {@link defaultWatchSeconds} and twice that. */
  readonly timeoutSeconds?: number | undefined;
}

export type WatchRecord =
  | {
      readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
      readonly record: ObjectRecord;
      /**
       * The object's previous state. It is set only on queued events of a custom resource whose selector has yet to be
       * evaluated on the served version.
       */
      readonly previous?: ObjectRecord | undefined;
    }
  | { readonly type: 'BOOKMARK'; readonly revision: number; readonly initialEventsEnd: boolean }
  | { readonly type: 'ERROR'; readonly error: ApiError };

/**
 * Yields batches in order. The stream ends on `close`, after an ERROR, at the timeout, when the context's signal or
 * `until` aborts, when a custom kind's definition changes, or when the consumer is too slow.
 */
export interface WatchStream extends AsyncIterable<readonly WatchRecord[]> {
  readonly definition: ResourceDefinition;
  /**
   * Yields the initial events and, if it was requested, the bookmark after them, for a consumer that reads the rest
   * from `live`.
   */
  initial(): AsyncIterable<readonly WatchRecord[]>;
  /** The events after the initial ones, without a promise per batch. Absent if events must be converted first. */
  readonly live?: LiveEvents | undefined;
  /** Releases the watch. Needed if the consumer does not iterate to the end. */
  close(): void;
}

export interface LiveEvents {
  /** True if no more events will be queued. */
  readonly finished: boolean;
  /** The number of queued events. */
  readonly waiting: number;
  /** Removes and returns the oldest batch. Watchers of the same range without selectors get the same array. */
  take(): readonly WatchRecord[] | undefined;
  /**
   * `wake` is called for every batch and at the end. It runs while the store applies an entry, so it must only schedule
   * work.
   */
  onReady(wake: () => void): void;
}

/** The limit on queued events per consumer, except for informers. */
export const maxQueuedEvents = 10_000;
/**
 * The limit on queued events for an informer, which a burst of writes can leave far behind. Ending its watch would make
 * it relist everything and fall behind again meanwhile.
 */
const maxInformerEvents = Math.max(maxQueuedEvents, getHeapStatistics().heap_size_limit / 8_192);

/** The longest that a timer can run: almost 25 days. */
const maxTimerMs = 2 ** 31 - 1;
/** A watch without timeoutSeconds still ends eventually, so that watchers rebalance across replicas. */
export const defaultWatchSeconds = 1_800;

export const defaultBookmarkMs = 60_000;

/** Initial events per batch. */
const initialBatch = 500;

export async function watchObjects(
  core: ApiCore,
  context: RequestContext,
  target: Target,
  request: WatchRequest,
): Promise<WatchStream> {
  const definition = resolve(core, { ...target, name: undefined }, 'watch');
  await authorize(core, context, target, 'watch', request.fieldSelector);
  const filter = objectFilter(definition, request);
  const freshness = watchFreshness(request);
  const initial = wantsInitialEvents(request, freshness);
  await awaitFreshness(core.store, freshness, context.signal);
  const namespace = storageNamespace(definition, target);
  const name = target.name ?? filter.name;
  const single = name !== undefined && (namespace !== undefined || !definition.namespaced);
  const range = single ? { key: objectKey(definition, namespace, name) } : collectionRange(definition, namespace);
  const nameOnly =
    target.name === undefined ? undefined : (object: KubernetesObject) => object.metadata?.name === target.name;
  // If the store key alone implements the selector, events need no filtering and are shared by all watchers of the
  // object.
  const selectsMore = !filter.nameIsAll || (filter.name !== undefined && filter.name !== name);
  const matches = single && !selectsMore ? undefined : and(filter.matches, nameOnly);

  const queue = new WatchQueue(request.isInformer ? maxInformerEvents : maxQueuedEvents);
  const revision = initial || freshness.kind !== 'not-older-than' ? core.store.revision : freshness.revision;
  let snapshot = initial ? core.store.range({ ...range, revision }).items : [];
  let cancelWatch: () => void;
  /** All events before this revision have been queued. */
  let nextRevision = () => revision + 1;
  try {
    const watch = core.store.watch(
      { ...range, startRevision: revision + 1 },
      {
        onEvents: (events) => {
          const first = events[0]!.current.modRevision;
          // Without the previous state, a deletion cannot be reported, so the client must list again.
          if (first <= core.store.compactedRevision && events.some(lacksPrevious)) {
            queue.push([{ type: 'ERROR', error: tooOld(first - 1, core.store.compactedRevision) }]);
            queue.finish();
          } else if (filter.shown) queue.push(translate(events, undefined, true));
          else queue.push(matches ? translate(events, matches) : untouched(events));
        },
        onClose: (error) => queue.end(error),
      },
    );
    cancelWatch = () => watch.cancel();
    nextRevision = watch.nextRevision;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') {
      // Reported as an ERROR event, because clients expect it in the stream.
      queue.push([{ type: 'ERROR', error: tooOld(revision, core.store.compactedRevision) }]);
      queue.finish();
      cancelWatch = () => undefined;
    } else throw fromStoreError(error);
  }
  const cancelTimers = startTimers(core, request, queue, nextRevision);
  const close = () => {
    cancelWatch();
    cancelTimers();
    queue.finish();
  };
  // All watches of a leader's controllers share one signal, so many listeners are not a leak.
  if (context.signal) setMaxListeners(0, context.signal);
  context.signal?.addEventListener('abort', close, { once: true });
  if (context.signal?.aborted) close();
  // A custom kind's signal aborts when its definition changes, so that clients start over.
  const endings = [definition.custom?.ended, request.until].filter((signal) => signal !== undefined);
  for (const ending of endings) ending.addEventListener('abort', close, { once: true });
  if (endings.some(({ aborted }) => aborted)) close();

  async function* initialEvents(): AsyncGenerator<readonly WatchRecord[]> {
    for (let at = 0; at < snapshot.length; at += initialBatch) {
      const records = snapshot.slice(at, at + initialBatch).map(recordOf);
      const seen = filter.shown ? await readableAll(definition, records) : records;
      const wanted = matches ? seen.filter((record) => matches(decodeLean(record))) : seen;
      if (wanted.length > 0) yield wanted.map((record): WatchRecord => ({ type: 'ADDED', record }));
      if (queue.overflowed || context.signal?.aborted) return;
    }
    snapshot = [];
    if (request.sendInitialEvents && request.allowWatchBookmarks) {
      yield [{ type: 'BOOKMARK', revision, initialEventsEnd: true }];
    }
  }
  const end = () => {
    context.signal?.removeEventListener('abort', close);
    for (const ending of endings) ending.removeEventListener('abort', close);
    close();
  };
  return {
    definition,
    close: end,
    initial: initialEvents,
    live: filter.shown ? undefined : queue,
    async *[Symbol.asyncIterator]() {
      try {
        yield* initialEvents();
        for (;;) {
          const batch = await queue.next();
          if (!batch) return;
          const told = filter.shown && matches ? await select(definition, batch, matches) : batch;
          if (told.length > 0) yield told;
        }
      } finally {
        end();
      }
    },
  };
}

function watchFreshness(request: WatchRequest): Freshness {
  const { resourceVersionMatch: match = '', sendInitialEvents } = request;
  const forbid = (field: string, message: string): never => {
    throw invalid({ kind: 'ListOptions', group: 'meta.k8s.io' }, '', [
      { reason: 'FieldValueForbidden', field, message: `Forbidden: ${message}` },
    ]);
  };
  if (sendInitialEvents === undefined && match !== '') {
    forbid('resourceVersionMatch', 'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided');
  }
  if (sendInitialEvents !== undefined && match !== 'NotOlderThan') {
    forbid('resourceVersionMatch', 'sendInitialEvents requires setting resourceVersionMatch to NotOlderThan');
  }
  return readFreshness(request.resourceVersion);
}

/** By default, only a watch with an unset or "0" resourceVersion starts with the existing objects. */
function wantsInitialEvents(request: WatchRequest, freshness: Freshness): boolean {
  return request.sendInitialEvents ?? freshness.kind !== 'not-older-than';
}

function startTimers(core: ApiCore, request: WatchRequest, queue: WatchQueue, nextRevision: () => number): () => void {
  const seconds = request.timeoutSeconds || defaultWatchSeconds * (1 + core.random());
  const { bookmarkIntervalMs = defaultBookmarkMs } = request;
  const bookmark = (): void => {
    // Uses the watch's own progress instead of the store's revision. A watch that started at an older revision, or
    // whose replica installed a snapshot, may not have received all events up to the store's revision.
    queue.push([{ type: 'BOOKMARK', revision: nextRevision() - 1, initialEventsEnd: false }]);
  };
  request.offerBookmarks?.(bookmark);
  const repeat = (): void => {
    bookmark();
    cancelBookmark = core.clock.setTimer(bookmarkIntervalMs, repeat);
  };
  let cancelBookmark = request.allowWatchBookmarks ? core.clock.setTimer(bookmarkIntervalMs, repeat) : () => undefined;
  const cancelTimeout = core.clock.setTimer(Math.min(seconds * 1000, maxTimerMs), () => {
    if (request.allowWatchBookmarks) bookmark();
    queue.finish();
  });
  return () => {
    cancelBookmark();
    cancelTimeout();
  };
}

/** Caches the last unfiltered batch, so that it is translated once for all watchers without selectors. */
const lastUntouched: { events: readonly StoreEvent[]; records: readonly WatchRecord[] } = { events: [], records: [] };

function untouched(events: readonly StoreEvent[]): readonly WatchRecord[] {
  if (lastUntouched.events !== events) {
    lastUntouched.records = translate(events, undefined);
    lastUntouched.events = events;
  }
  return lastUntouched.records;
}

/**
 * Translates store events into watch events. With `matches`, an object that starts or stops matching is reported as
 * ADDED or DELETED.
 */
function translate(
  events: readonly StoreEvent[],
  matches: ((object: KubernetesObject) => boolean) | undefined,
  keepPrevious = false,
): WatchRecord[] {
  const records: WatchRecord[] = [];
  for (const event of events) {
    const { current, previous } = event;
    const record = recordOf(current);
    const wasIn = previous !== undefined && (!matches || matches(decodeLean(recordOf(previous))));
    const isIn = event.type === 'put' && (!matches || matches(decodeLean(record)));
    const type = wasIn ? 'MODIFIED' : 'ADDED';
    if (isIn && keepPrevious && previous) records.push({ type, record, previous: recordOf(previous) });
    else if (isIn) records.push({ type, record });
    else if (wasIn) records.push({ type: 'DELETED', record: deletedRecord(previous, current.modRevision) });
  }
  return records;
}

/** Filters a batch by a selector on the served version of a custom resource. */
async function select(
  definition: ResourceDefinition,
  batch: readonly WatchRecord[],
  matches: (object: KubernetesObject) => boolean,
): Promise<WatchRecord[]> {
  const told: WatchRecord[] = [];
  for (const event of batch) {
    if (!('record' in event)) {
      told.push(event);
      continue;
    }
    const { type, previous } = event;
    const record = await readable(definition, event.record);
    const fits = matches(decodeLean(record));
    const fitted = previous !== undefined && matches(decodeLean(await readable(definition, previous)));
    if (type === 'DELETED') {
      if (fits) told.push({ type, record });
    } else if (fits) told.push({ type: fitted ? 'MODIFIED' : 'ADDED', record });
    else if (fitted)
      told.push({
        type: 'DELETED',
        record: { value: (await readable(definition, previous)).value, revision: record.revision },
      });
  }
  return told;
}

function and<T>(a: ((value: T) => boolean) | undefined, b: ((value: T) => boolean) | undefined) {
  return a && b ? (value: T) => a(value) && b(value) : (a ?? b);
}

function tooOld(revision: number, oldest: number): ApiError {
  return new ApiError('Expired', `too old resource version: ${revision} (${oldest})`);
}

class WatchQueue implements LiveEvents {
  #batches: (readonly WatchRecord[])[] = [];
  #waiting = 0;
  #wake: (() => void) | undefined;
  #finished = false;
  overflowed = false;
  readonly #limit: number;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get finished(): boolean {
    return this.#finished;
  }

  get waiting(): number {
    return this.#waiting;
  }

  push(records: readonly WatchRecord[]): void {
    if (this.#finished || records.length === 0) return;
    if (this.#waiting + records.length > this.#limit) {
      // Discards the queue. The client resumes from the last event that it received.
      this.overflowed = true;
      this.#batches = [];
      this.#waiting = 0;
      this.finish();
      return;
    }
    this.#batches.push(records);
    this.#waiting += records.length;
    this.#wake?.();
  }

  /**
   * Ends the watch because of a store error, with an ERROR event unless the watcher was too slow. Queued events are
   * still delivered.
   */
  end(error: StoreError): void {
    if (error.code !== 'slow') {
      const told = fromStoreError(error);
      if (told instanceof ApiError) this.push([{ type: 'ERROR', error: told }]);
    }
    this.finish();
  }

  finish(): void {
    this.#finished = true;
    this.#wake?.();
  }

  onReady(wake: () => void): void {
    this.#wake = wake;
    if (this.#finished || this.#waiting > 0) wake();
  }

  take(): readonly WatchRecord[] | undefined {
    const batch = this.#batches.shift();
    if (batch) this.#waiting -= batch.length;
    return batch;
  }

  /** Returns the queued events, or waits for the next ones. Returns undefined at the end. */
  async next(): Promise<readonly WatchRecord[] | undefined> {
    if (this.#waiting === 0 && !this.#finished) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    if (this.#waiting === 0) return undefined;
    // Returns a long backlog one batch at a time, so that its memory is freed progressively.
    if (this.#waiting > maxQueuedEvents) return this.take();
    const batches = this.#batches;
    this.#batches = [];
    this.#waiting = 0;
    return batches.length === 1 ? batches[0] : batches.flat();
  }
}
