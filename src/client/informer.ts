/**
 * Keeps a cache of one resource in sync with the server by list and watch, and notifies handlers of changes.
 *
 * Invariants: handlers see each object's states in revision order, every add is followed by at most one delete, and the
 * cache already holds the new state when a handler runs. A relist may skip intermediate states, but never the latest.
 * The first list is linearizable, so a new leader never starts from a state that lacks the previous leader's writes.
 */
import { ApiError } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';
import { Slices } from '../lib/async/time-slices.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { CacheProgress, type CacheState } from './cache-progress.ts';
import { type Indexer, keyOf, ObjectCache } from './object-cache.ts';
import { handlersLoop, LoopGuard, type ObjectGuard } from './object-guard.ts';
import { Replay } from './replay.ts';
import type { ApiClient, HeadSuffices, KnownObjects, ListOptions } from './types.ts';

const backoffBaseMs = 50;
const backoffMaxMs = 10_000;
/** The interval between lists of an optional resource that is not served. No event announces when it appears. */
const absentRetryMs = 60_000;
/** Objects per list page. A whole page is in memory at once, regardless of object size. */
const pageSize = 1_000;
const catchUpBookmarkMs = 2;

export interface InformerHandler<T> {
  add?(object: T): void;
  update?(object: T, old: T): void;
  /** `object` is the last state known, which may be older than the one that was deleted. */
  delete?(object: T): void;
}

export interface InformerOptions<T> {
  readonly client: ApiClient;
  readonly resource: GroupVersionResource;
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  readonly indexers?: Readonly<Record<string, Indexer<T>>> | undefined;
  /**
   * Returns the part of an object that is cached and passed to handlers; by default all of it. It must keep the
   * metadata, although it may drop `managedFields`, and must not modify its argument.
   */
  readonly keep?: ((object: T) => T) | undefined;
  /** See {@link ListOptions}. */
  readonly headSuffices?: HeadSuffices | undefined;
  /**
   * Returns objects that this process already holds. With an in-process client, a list reuses the unchanged ones
   * instead of decoding them again.
   */
  readonly known?: (() => readonly T[]) | undefined;
  /** How far {@link Informer.revision} may fall behind when nothing changes; see {@link ListOptions}. */
  readonly bookmarkIntervalMs?: number | undefined;
  /**
   * Whether the client honors `bookmarkIntervalMs` and `offerBookmarks`. If so, {@link Informer.refresh} can wait for
   * the watch instead of listing, and {@link Informer.reach} can confirm a revision.
   */
  readonly hasBookmarksOnDemand?: boolean | undefined;
  /** While the guard quarantines an object, handlers see only its deletion. On release they see its latest state. */
  readonly guard?: ObjectGuard | undefined;
  readonly logger: Logger;
  readonly clock?: Clock | undefined;
}

export class Informer<T extends TypedObject> {
  readonly resource: GroupVersionResource;
  readonly #options: InformerOptions<T>;
  readonly #clock: Clock;
  readonly #cache: ObjectCache<T>;
  readonly #progress: CacheProgress;
  readonly #handlers: InformerHandler<T>[] = [];
  #runningReplay: Replay<InformerHandler<T>> | undefined;
  #lastReplay: Promise<void> | undefined;
  /** The next replay, which accepts more handlers until it starts. */
  #nextReplay: { readonly handlers: InformerHandler<T>[]; readonly done: Promise<boolean> } | undefined;
  #resourceVersion = '';
  /** `#resourceVersion` as a number, cached because callers read {@link revision} often. */
  #revision = 0;
  #hasSynced = false;
  #hasEnded = false;
  #isOptional = false;
  #synced = Promise.withResolvers<boolean>();
  /** Aborts the current list or watch. */
  #round = new AbortController();
  /** Whether a list may reuse cached objects whose revision is unchanged. */
  #trustsCache = false;
  #guard: LoopGuard | undefined;
  /**
   * For each quarantined object with a change that was withheld from the handlers: the last state that they saw, if
   * any.
   */
  readonly #withheld = new Map<string, T | undefined>();

  constructor(options: InformerOptions<T>) {
    this.resource = options.resource;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#cache = new ObjectCache<T>(options.indexers);
    this.#progress = new CacheProgress(this.#clock, options.hasBookmarksOnDemand ?? false);
  }

  /**
   * Resolves to true once the first list is cached, a {@link refresh} completes, or an {@link optional} resource turns
   * out to be absent. Resolves to false if the signal aborts first.
   */
  get synced(): Promise<boolean> {
    return this.#synced.promise;
  }

  get hasSynced(): boolean {
    return this.#hasSynced;
  }

  /**
   * The revision of the last list, event or bookmark, or 0 while a list is needed. After an event, more events of the
   * same revision may follow; {@link reach} waits for those too.
   */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Waits until the cache has every change up to `revision`, which may come from another resource, or until that proves
   * impossible.
   */
  reach(revision: number): Promise<CacheState> {
    return this.#progress.reach(revision);
  }

  /** Returns the object with the key `namespace/name`, or `name` if it is cluster-scoped. */
  get(key: string): T | undefined {
    return this.#cache.get(key);
  }

  list(): T[] {
    return this.#cache.list();
  }

  get size(): number {
    return this.#cache.size;
  }

  byNamespace(namespace: string): T[] {
    return this.#cache.byIndex('namespace', namespace);
  }

  byIndex(name: string, value: string): T[] {
    return this.#cache.byIndex(name, value);
  }

  countByIndex(name: string, value: string): number {
    return this.#cache.countByIndex(name, value);
  }

  addIndexer(name: string, indexer: Indexer<T>): void {
    this.#cache.addIndexer(name, indexer);
  }

  /** Adds a handler, and immediately calls its `add` for every cached object that is not quarantined. */
  addHandler(handler: InformerHandler<T>): void {
    this.#handlers.push(handler);
    if (!handler.add) return;
    for (const object of this.#cache.list()) this.#tell('add', object, undefined, [handler]);
  }

  /**
   * Like {@link addHandler}, but replays the cache over several event loop turns, so that a new leader's loops do not
   * block the thread. Resolves to true when the replay is done and the cache has synced, or to false if the informer
   * stops first.
   */
  attach(handler: InformerHandler<T>): Promise<boolean> {
    if (this.#cache.size === 0) {
      this.#handlers.push(handler);
      return this.synced;
    }
    if (!this.#nextReplay) {
      const replay = new Replay<InformerHandler<T>>();
      this.#lastReplay = this.#replay(replay, this.#lastReplay);
      const done = this.#lastReplay.then(() => !this.#hasEnded && this.synced);
      this.#nextReplay = { handlers: replay.handlers, done };
    }
    this.#nextReplay.handlers.push(handler);
    return this.#nextReplay.done;
  }

  /** Replays run one at a time, so that handlers attached in the meantime share the next replay. */
  async #replay(replay: Replay<InformerHandler<T>>, previous: Promise<void> | undefined): Promise<void> {
    await previous;
    for (let count = -1; count < replay.handlers.length; await new Slices().next()) count = replay.handlers.length;
    this.#nextReplay = undefined;
    this.#runningReplay = replay;
    const show = (key: string) => {
      if (!this.#hasEnded) this.#tell('add', this.#cache.get(key)!, undefined, replay.handlers);
      return !this.#hasEnded;
    };
    await replay.run(this.#cache.keys(), show, () => {
      this.#runningReplay = undefined;
      this.#handlers.push(...replay.handlers);
    });
  }

  /**
   * Marks the resource as optional, for a kind that older API servers lack. If the list fails with 404, or with 403
   * because an older cluster's roles do not name the resource, the cache counts as synced and empty until a later list
   * succeeds.
   */
  optional(): this {
    this.#isOptional = true;
    return this;
  }

  /**
   * Resyncs the cache. When {@link synced} resolves again, the cache has every write that was acknowledged before this
   * call.
   */
  refresh(): void {
    if (this.#hasEnded) return;
    if (this.#hasSynced) this.#synced = Promise.withResolvers();
    this.#hasSynced = false;
    if (!this.#options.hasBookmarksOnDemand) this.#reached('');
    this.#trustsCache = this.#cache.size > 0;
    this.#round.abort();
  }

  /** Runs until the signal aborts. Never rejects. Call it only once. */
  async run(signal: AbortSignal): Promise<void> {
    const { guard, resource } = this.#options;
    const resume = (key: string) => {
      const object = this.#cache.get(key);
      const old = this.#withheld.get(key);
      if (this.#withheld.delete(key) && object) this.#tell(old ? 'update' : 'add', object, old);
    };
    this.#guard = guard && new LoopGuard({ guard, signal, loop: handlersLoop, resource, resume });
    const onAbort = () => {
      this.#hasEnded = true;
      this.#synced.resolve(false);
      this.#progress.failed();
      this.#round.abort();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    let failures = 0;
    while (!signal.aborted) {
      this.#round = new AbortController();
      const round = this.#round.signal;
      const revisionBefore = this.#resourceVersion;
      try {
        if (this.#resourceVersion === '') await this.#relist(round);
        else if (!this.#hasSynced) await this.#catchUp(round);
        if (this.#hasSynced) await this.#watch(round);
        failures = 0;
        if (this.#resourceVersion !== revisionBefore || round.aborted) continue;
      } catch (error) {
        if (round.aborted) continue;
        if (this.#isAbsent(error)) {
          const details = { resource: this.resource.resource, error: String(error) };
          if (!this.#hasSynced)
            this.#options.logger.warn(details, 'cannot list an optional resource; assuming that it has no objects');
          this.#hasSynced = true;
          this.#synced.resolve(true);
          this.#progress.confirmed(Number.POSITIVE_INFINITY);
          await sleep(absentRetryMs, { clock: this.#clock, signal: round });
          continue;
        }
        if (this.#resourceVersion !== revisionBefore) failures = 0;
        if (error instanceof ApiError && error.code === 410) {
          this.#reached('');
          if (failures === 0) {
            failures = 1;
            continue;
          }
        }
        this.#progress.failed();
        this.#options.logger.warn(
          { resource: this.resource.resource, error: String(error) },
          'list-watch failed, will retry',
        );
      }
      await sleep(backoffMs(failures++, backoffBaseMs, backoffMaxMs), { clock: this.#clock, signal: round });
    }
    signal.removeEventListener('abort', onAbort);
  }

  /**
   * Whether the error means that an optional resource is not served. Always false once objects were seen, so that a
   * stale cache never counts as synced.
   */
  #isAbsent(error: unknown): boolean {
    if (!this.#isOptional || this.#resourceVersion !== '' || this.#cache.size > 0) return false;
    return error instanceof ApiError && (error.code === 404 || error.code === 403);
  }

  async #relist(signal: AbortSignal): Promise<void> {
    const items: T[] = [];
    let next: string | undefined;
    let revision: string;
    const known = this.#known();
    do {
      const page = await this.#options.client.list<T>(this.resource, {
        ...this.#selection(),
        known,
        limit: pageSize,
        continue: next,
        signal,
      });
      for (const item of page.items) items.push(this.#kept(item));
      next = page.continue;
      revision = page.resourceVersion;
    } while (next && !signal.aborted);
    if (signal.aborted) return;
    await this.#replace(items, signal);
    if (signal.aborted) return;
    this.#reached(revision);
    this.#markSynced();
  }

  /** Catches up by watching instead of relisting, so the cost depends on the number of changes, not of objects. */
  async #catchUp(signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    const target = Number(
      (await client.list(this.resource, { namespace, limit: 1, lean: true, signal })).resourceVersion,
    );
    // Restarts one revision earlier, because the aborted watch may have delivered only some events of its last
    // revision. Repeated events change nothing.
    this.#resourceVersion = String(Math.max(1, this.#revision - 1));
    if ((await this.#watch(signal, target)) && !signal.aborted) this.#markSynced();
  }

  #markSynced(): void {
    this.#trustsCache = false;
    this.#hasSynced = true;
    this.#synced.resolve(true);
    this.#progress.confirmed(this.#revision);
  }

  async #replace(items: readonly T[], signal: AbortSignal): Promise<void> {
    const slices = new Slices();
    const present = new Set(items.map(keyOf));
    for (const key of [...this.#cache.keys()]) if (!present.has(key)) this.#removed(key);
    for (const item of items) {
      if (slices.due) await slices.next();
      if (signal.aborted) return;
      if (this.#cache.get(keyOf(item)) !== item) this.#stored(item);
    }
  }

  /**
   * Applies watch events until the watch closes or a bookmark confirms `untilRevision`. Returns true only in the latter
   * case.
   */
  async #watch(signal: AbortSignal, untilRevision?: number): Promise<boolean> {
    if (signal.aborted) return false;
    const { client } = this.#options;
    const bookmarkIntervalMs = untilRevision === undefined ? this.#options.bookmarkIntervalMs : catchUpBookmarkMs;
    const cached = (key: string) => this.#cache.get(key);
    const options = {
      ...this.#selection(),
      resourceVersion: this.#resourceVersion,
      cached,
      bookmarkIntervalMs,
      offerBookmarks: (sendBookmark: () => void) => signal.aborted || this.#progress.watching(sendBookmark),
      signal,
    };
    this.#progress.watching();
    for await (const event of client.watch<T>(this.resource, options)) {
      if (signal.aborted) return false;
      if (event.type === 'ERROR') throw ApiError.fromStatus(event.object);
      this.#reached(event.object.metadata?.resourceVersion ?? this.#resourceVersion);
      if (event.type === 'BOOKMARK') this.#progress.confirmed(this.#revision);
      // Only a bookmark proves that a revision is complete, because several events can share one revision.
      if (event.type === 'BOOKMARK' && untilRevision !== undefined && this.#revision >= untilRevision) return true;
      if (event.type === 'BOOKMARK') continue;
      if (event.type === 'DELETED') this.#removed(keyOf(event.object), this.#kept(event.object));
      else this.#stored(this.#kept(event.object));
    }
    return false;
  }

  #reached(resourceVersion: string): void {
    this.#resourceVersion = resourceVersion;
    this.#revision = Number(resourceVersion);
  }

  #known(): KnownObjects | undefined {
    const objects = this.#trustsCache ? this.#cache.list() : this.#options.known?.();
    if (!objects) return undefined;
    const byRevision = new Map(objects.map((object) => [Number(object.metadata?.resourceVersion), object]));
    return (revision) => byRevision.get(revision);
  }

  #kept(object: T): T {
    return this.#options.keep?.(object) ?? object;
  }

  #selection(): ListOptions {
    const { namespace, labelSelector, fieldSelector, headSuffices, keep } = this.#options;
    return { namespace, labelSelector, fieldSelector, headSuffices, lean: keep !== undefined };
  }

  #stored(object: T): void {
    const old = this.#cache.put(object);
    if (old && old.metadata?.resourceVersion === object.metadata?.resourceVersion) return;
    if (old && old.metadata?.uid === object.metadata?.uid) {
      this.#tell('update', object, old);
      return;
    }
    // If there is an old object, its UID differs: the object was deleted and recreated under the same name while the
    // informer was not watching.
    if (old) this.#tell('delete', old);
    this.#tell('add', object);
  }

  #removed(key: string, last?: T): void {
    const old = this.#cache.remove(key);
    if (old) this.#tell('delete', last ?? old);
    this.#runningReplay?.forget(key);
  }

  #tell(what: keyof InformerHandler<T>, object: T, old?: T, handlers = this.#handlersOf(object)): void {
    const tellAll = () => {
      for (const handler of handlers) this.#tellOne(handler, what, object, old);
    };
    if (!this.#guard) tellAll();
    else if (what === 'delete' || !this.#guard.skips(object)) this.#guard.runSync(object, tellAll);
    else if (!old || !this.#withheld.has(keyOf(object))) this.#withheld.set(keyOf(object), old);
  }

  #handlersOf(object: T): InformerHandler<T>[] {
    const replay = this.#runningReplay;
    return replay?.hasShown(keyOf(object)) ? [...this.#handlers, ...replay.handlers] : this.#handlers;
  }

  /** Catches errors, so that a bug in one handler does not stop the informer for the others. */
  #tellOne(handler: InformerHandler<T>, what: keyof InformerHandler<T>, object: T, old?: T): void {
    try {
      if (what === 'update') handler.update?.(object, old!);
      else if (what === 'add') handler.add?.(object);
      else handler.delete?.(object);
    } catch (error) {
      this.#options.logger.error({ resource: this.resource.resource, err: error }, 'informer handler failed');
    }
  }
}
