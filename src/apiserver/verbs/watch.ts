/**
 * Watch of a collection. Kubernetes API concepts, "Efficient detection of changes" and "Streaming lists".
 *
 * The consumer pulls batches; what it has not pulled yet waits in a bounded queue, and a consumer that lets it fill up is cut off.
 */
import { setMaxListeners } from 'node:events';
import { getHeapStatistics } from 'node:v8';
import type { ResourceDefinition } from '../../api/definition.ts';
import { invalid } from '../../api/meta/field-error.ts';
import { ApiError } from '../../api/status.ts';
import type { KubernetesObject } from '../../api/types.ts';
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
  /** Absent: {@link defaultBookmarkMs}. */
  readonly bookmarkIntervalMs?: number | undefined;
  /** Receives a function that queues a bookmark at once. Only for consumers in this process. */
  readonly offerBookmarks?: ((sendBookmark: () => void) => void) | undefined;
  /** The consumer is an informer in this process, which is never blocked, only behind. */
  readonly isInformer?: boolean | undefined;
  /**
   * Ends the watch after the initial events and those that are queued. It sends no ERROR, because client-go lists again
   * after one, while it resumes a watch that has ended from its last event.
   */
  readonly until?: AbortSignal | undefined;
  /** Absent or 0: {@link defaultWatchSeconds}, or up to twice that. */
  readonly timeoutSeconds?: number | undefined;
}

export type WatchRecord =
  | {
      readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
      readonly record: ObjectRecord;
      /** Only until the filter has looked at it. */
      readonly previous?: ObjectRecord | undefined;
    }
  | { readonly type: 'BOOKMARK'; readonly revision: number; readonly initialEventsEnd: boolean }
  | { readonly type: 'ERROR'; readonly error: ApiError };

/** Batches in order; ends after an ERROR, at the timeout, when the context's signal aborts, or when the consumer was too slow. */
export interface WatchStream extends AsyncIterable<readonly WatchRecord[]> {
  readonly definition: ResourceDefinition;
  /** For a consumer that takes the rest from `live`. What was there at the start, and the bookmark behind it. */
  initial(): AsyncIterable<readonly WatchRecord[]>;
  /** What comes after the initial events, without a promise for each batch; absent where events have to be converted first. */
  readonly live?: LiveEvents | undefined;
  /** Frees everything; for a consumer that does not iterate to the end. */
  close(): void;
}

export interface LiveEvents {
  /** Nothing comes any more but what waits already. */
  readonly finished: boolean;
  /** Events that wait to be taken. */
  readonly waiting: number;
  /** The oldest batch that waits. One that all watchers of a range share is the same array for each of them. */
  take(): readonly WatchRecord[] | undefined;
  /** `wake` is called with every batch and at the end, in the turn that applies: it must only make a note of it. */
  onReady(wake: () => void): void;
}

/** Events that may wait for a consumer. */
export const maxQueuedEvents = 10_000;
/**
 * The same for an informer. A burst of writes can leave it a whole cluster behind. Cutting it off then would
 * make it list everything again, and fall behind once more meanwhile.
 */
const maxInformerEvents = Math.max(maxQueuedEvents, getHeapStatistics().heap_size_limit / 8_192);

/** The longest that a timer can run: 24 days. */
const maxTimerMs = 2 ** 31 - 1;
/** A watch without timeoutSeconds ends by itself, so that watchers spread over replicas again. */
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
  // The key says all that the selector does: then events are not looked at, and shared by all who watch the object.
  const selectsMore = !filter.nameIsAll || (filter.name !== undefined && filter.name !== name);
  const matches = single && !selectsMore ? undefined : and(filter.matches, nameOnly);

  const queue = new WatchQueue(request.isInformer ? maxInformerEvents : maxQueuedEvents);
  const revision = initial || freshness.kind !== 'not-older-than' ? core.store.revision : freshness.revision;
  let snapshot = initial ? core.store.range({ ...range, revision }).items : [];
  let cancelWatch: () => void;
  /** Everything before it has been handed to the queue. */
  let nextRevision = () => revision + 1;
  try {
    const watch = core.store.watch(
      { ...range, startRevision: revision + 1 },
      {
        onEvents: (events) =>
          queue.push(
            filter.shown
              ? translate(events, undefined, true)
              : matches
                ? translate(events, matches)
                : untouched(events),
          ),
        onClose: (error) => queue.end(error),
      },
    );
    cancelWatch = () => watch.cancel();
    nextRevision = watch.nextRevision;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') {
      // Told in the stream: clients look for it there.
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
  // One signal ends all the watches of a leader's loops: many listeners are no leak.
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

/** Unset and "0" have always begun with what is there; a watch from a version has not, unless it asks. */
function wantsInitialEvents(request: WatchRequest, freshness: Freshness): boolean {
  return request.sendInitialEvents ?? freshness.kind !== 'not-older-than';
}

function startTimers(core: ApiCore, request: WatchRequest, queue: WatchQueue, nextRevision: () => number): () => void {
  const seconds = request.timeoutSeconds || defaultWatchSeconds * (1 + core.random());
  const { bookmarkIntervalMs = defaultBookmarkMs } = request;
  const bookmark = (): void => {
    // Not the store's revision: a watch that begins in the past, or whose replica was given a snapshot, has yet to be told of what lies between.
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

/** What the events of one batch mean to all who see everything: made for the first of them, and the same for the others. */
const lastUntouched: { events: readonly StoreEvent[]; records: readonly WatchRecord[] } = { events: [], records: [] };

function untouched(events: readonly StoreEvent[]): readonly WatchRecord[] {
  if (lastUntouched.events !== events) {
    lastUntouched.records = translate(events, undefined);
    lastUntouched.events = events;
  }
  return lastUntouched.records;
}

/** What the events mean to one who sees only what matches. */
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

/** What a batch of all events means to one who sees only objects that look right in the version asked for. */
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
      // What waits is useless without what is missing: the client resumes from the last event that it saw.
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

  /** What is queued is still delivered. */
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

  /** All that waits, or what comes next; undefined at the end. */
  async next(): Promise<readonly WatchRecord[] | undefined> {
    if (this.#waiting === 0 && !this.#finished) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    if (this.#waiting === 0) return undefined;
    // So that a long backlog is freed as it is worked off.
    if (this.#waiting > maxQueuedEvents) return this.take();
    const batches = this.#batches;
    this.#batches = [];
    this.#waiting = 0;
    return batches.length === 1 ? batches[0] : batches.flat();
  }
}
