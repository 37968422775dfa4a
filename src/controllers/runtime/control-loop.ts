/**
 * The shared core of every controller: informers that enqueue objects, one queue, and workers. A pass (one reconcile of
 * an object) does not start until the caches show the writes of the previous one.
 *
 * A controller declares its kind, what that kind owns and what else it watches. It then gives `runs` a function that
 * moves one object toward its desired state. That function is called again after every change and every failure, so it
 * may stop at any point. docs/internals/controllers.md has an example.
 */
import { isDeepStrictEqual } from 'node:util';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { LoopGuard } from '../../client/object-guard.ts';
import { type ReconcileResult, runWorkers, WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from './context.ts';
import { CpuShare } from './cpu-share.ts';
import { gone } from './gone.ts';
import { KeptStatuses } from './kept-statuses.ts';
import { Owned } from './owned.ts';
import { PendingWrites } from './pending-writes.ts';

/**
 * The retry interval while the caches do not show the loop's own writes. It is only a fallback: the watch event for a
 * write requeues the object much earlier.
 */
const invisibleRetryMs = 30_000;
/**
 * The minimum interval between status writes that change only the messages of an object whose reconciles fail. Each
 * write requeues the object, which would defeat its backoff.
 */
const rewordMs = 30_000;

export interface ControlledKind {
  readonly resource: GroupVersionResource;
  readonly kind: string;
  /** The event source. Defaults to `KIND-controller`. */
  readonly component?: string;
}

export interface Change<T> {
  readonly object: T;
  /** The previous state, for an update. */
  readonly old?: T | undefined;
  readonly isGone: boolean;
}

/** Objects, or their keys (`namespace/name`). */
export type Woken = Iterable<TypedObject | string | undefined>;

export type Reconcile<T> = (object: T) => Promise<ReconcileResult | undefined>;

export interface Writer {
  /** True when the caches show everything that was written for the key. */
  isVisible(key: string): boolean;
  forget(key: string): void;
}

export interface RunOptions<T> {
  /** Whether a change to an object of the loop's own kind enqueues that object. By default, every change does. */
  readonly concerns?: (object: T) => boolean;
  /** Cleans up after an object that no longer exists. */
  readonly bury?: (key: string) => Promise<void>;
  /**
   * Runs instead of a reconcile for a quarantined object that is being deleted, and removes whatever blocks the
   * deletion.
   */
  readonly abandon?: (key: string) => Promise<void>;
  /** Called once all caches have synced, before the first reconcile. */
  readonly whenSynced?: () => void;
  /**
   * The minimum milliseconds between two reconciles of one object, for objects that are expensive to reconcile and
   * change often. Default 0.
   */
  readonly restMs?: (object: T) => number;
}

export interface Runnable {
  /** Runs until the context's signal aborts. */
  run(): Promise<void>;
}

export class ControlLoop<T extends TypedObject & { readonly status?: unknown }> {
  readonly context: ControllerContext;
  readonly kind: ControlledKind;
  readonly objects: Informer<T>;
  readonly recorder: EventRecorder;
  readonly #queue: WorkQueue;
  readonly #guard: LoopGuard;
  readonly #synced: Promise<boolean>[];
  readonly #statuses: PendingWrites<T>;
  readonly #kept = new KeptStatuses();
  /** The writers whose writes for an object must be visible in the caches before that object is reconciled again. */
  readonly #writers: Writer[];
  /** The end time of the last reconcile, for objects with a nonzero `restMs`. */
  readonly #endedMs = new Map<string, number>();
  /** Objects whose last reconcile failed, each with the earliest time at which its status messages may be rewritten. */
  readonly #failing = new Map<string, number>();

  constructor(context: ControllerContext, kind: ControlledKind) {
    this.context = context;
    this.kind = kind;
    this.objects = context.informers.of<T>(kind.resource);
    const component = kind.component ?? `${kind.kind.toLowerCase()}-controller`;
    this.recorder = context.recorderFor(component);
    this.#guard = context.informers.guardFor(context.name ?? component, kind.resource, (key) => this.wake([key]));
    this.#queue = new WorkQueue({ clock: context.clock });
    this.#synced = [this.objects.synced];
    this.#statuses = new PendingWrites(this.objects);
    this.#writers = [this.#statuses];
  }

  get nowMs(): number {
    return this.context.clock.nowMs();
  }

  /**
   * Watches objects that this loop's objects control. A change to one enqueues its owner. A change to an orphan
   * enqueues the owners in its namespace for which `selects` is true. Without `selects`, nothing is adopted.
   */
  owns<D extends TypedObject>(resource: GroupVersionResource, selects?: (owner: T, object: D) => boolean): Owned<D> {
    const owned = new Owned<D>(this.context, this.kind, resource);
    const wake = (object: D) => this.wake(owned.ownersOf(object, this.objects, selects));
    const attached = owned.informer.attach({
      add: wake,
      update: (object, old) => {
        if (owned.controllerUid(old) !== owned.controllerUid(object)) wake(old);
        wake(object);
      },
      delete: wake,
    });
    this.#synced.push(attached);
    this.awaits(owned);
    return owned;
  }

  /**
   * Watches a resource that this loop depends on. `concerns` returns the objects to enqueue for a change; by default
   * none.
   */
  watches<D extends TypedObject>(
    resource: GroupVersionResource,
    concerns: (change: Change<D>) => Woken = () => [],
  ): Informer<D> {
    const informer = this.context.informers.of<D>(resource);
    const attached = informer.attach({
      add: (object) => this.wake(concerns({ object, isGone: false })),
      update: (object, old) => this.wake(concerns({ object, old, isGone: false })),
      delete: (object) => this.wake(concerns({ object, isGone: true })),
    });
    this.#synced.push(attached);
    return informer;
  }

  /**
   * Makes reconciles also wait for the writes of `writer`. Use it for writes that bypass the loop and its `Owned`
   * objects.
   */
  awaits(writer: Writer): void {
    this.#writers.push(writer);
  }

  /**
   * Returns the runnable loop. `workers` is the number of objects reconciled concurrently. An object is never
   * reconciled by two workers at once.
   */
  runs(
    workers: number,
    reconcile: Reconcile<T>,
    { concerns = () => true, bury, abandon, whenSynced, restMs = () => 0 }: RunOptions<T> = {},
  ): Runnable {
    const share = new CpuShare(this.context.clock);
    const pass = (key: string) => share.run(() => this.#pass(key, reconcile, restMs, bury, abandon));
    const allSynced = () => Promise.all(this.#synced);
    let isRegistered = false;
    const register = (synced: readonly boolean[]) => {
      if (isRegistered || !synced.every((one) => one)) return isRegistered;
      isRegistered = true;
      // Register only after all caches have synced, because `concerns` may read them. Existing objects arrive as add
      // events.
      const wake = (object: T) => concerns(object) && this.#queue.add(keyOf(object));
      this.objects.addHandler({ add: wake, update: wake, delete: wake });
      whenSynced?.();
      return true;
    };
    const run = async () => {
      const { signal, logger } = this.context;
      if (register(await allSynced())) await runWorkers(this.#queue, workers, pass, signal, logger);
    };
    const prepare = () => allSynced().then(register);
    this.context.onLoop?.({ kind: this.kind.kind, prepare, pass, wake: (key) => this.wake([key]) });
    return { run };
  }

  /**
   * Writes the status if the write would change it or `annotations` are given. While the object's reconciles fail, a
   * change to only the status messages is written at most once per `rewordMs`. Succeeds if the object no longer exists.
   */
  async writeStatus(object: T, status: T['status'], annotations?: Readonly<Record<string, string>>): Promise<void> {
    const key = keyOf(object);
    if (!annotations && this.#kept.isKept(key, status, object.status)) return;
    if (!annotations && this.#isRewordedTooSoon(key, status, object.status)) return;
    const { metadata } = object;
    const next = annotations
      ? { ...object, metadata: { ...metadata, annotations: { ...metadata?.annotations, ...annotations } }, status }
      : { ...object, status };
    const written = await gone(this.context.client.update<T>(this.kind.resource, next, 'status'));
    if (!written) return;
    this.#statuses.created(key, written);
    this.#kept.written(key, status, written.status);
  }

  /**
   * Applies a merge patch. The object is not reconciled again until the cache shows the result. Returns undefined if
   * the object no longer exists.
   */
  async patch(object: T, patch: object, subresource?: string): Promise<T | undefined> {
    const { namespace, name = '' } = object.metadata!;
    const key = { namespace, name };
    const patched = await gone(this.context.client.patch<T>(this.kind.resource, key, 'merge', patch, subresource));
    if (patched) this.#statuses.created(keyOf(object), patched);
    return patched;
  }

  /** Enqueues the objects after `delayMs`. An earlier scheduled time is kept. */
  wake(woken: Woken, delayMs = 0): void {
    for (const one of woken) if (one) this.#queue.addAfter(typeof one === 'string' ? one : keyOf(one), delayMs);
  }

  #isRewordedTooSoon(key: string, status: unknown, present: unknown): boolean {
    const fromMs = this.#failing.get(key);
    if (fromMs === undefined || !isDeepStrictEqual(withoutMessages(status), withoutMessages(present))) return false;
    const nowMs = this.context.clock.monotonicMs();
    if (nowMs >= fromMs) this.#failing.set(key, nowMs + rewordMs);
    return nowMs < fromMs;
  }

  async #pass(
    key: string,
    reconcile: Reconcile<T>,
    restMs: (object: T) => number,
    bury?: (key: string) => Promise<void>,
    abandon?: (key: string) => Promise<void>,
  ): Promise<ReconcileResult | undefined> {
    const { clock } = this.context;
    const object = this.objects.get(key);
    if (!object) {
      this.#endedMs.delete(key);
      this.#failing.delete(key);
      this.#kept.forget(key);
      for (const writer of this.#writers) writer.forget(key);
      await bury?.(key);
      return undefined;
    }
    if (this.#guard.skips(object)) {
      if (object.metadata?.deletionTimestamp) await abandon?.(key);
      return undefined;
    }
    if (!this.#writers.every((writer) => writer.isVisible(key)))
      return { requeueAfterMs: invisibleRetryMs, isPostponed: true };
    const rest = restMs(object);
    const leftMs = (this.#endedMs.get(key) ?? Number.NEGATIVE_INFINITY) + rest - clock.monotonicMs();
    if (leftMs > 0) return { requeueAfterMs: leftMs, isPostponed: true };
    try {
      const result = await this.#guard.run(object, () => reconcile(object));
      this.#failing.delete(key);
      return result;
    } catch (error) {
      if (!this.#failing.has(key)) this.#failing.set(key, 0);
      throw error;
    } finally {
      if (rest > 0) this.#endedMs.set(key, clock.monotonicMs());
      else this.#endedMs.delete(key);
    }
  }
}

function withoutMessages(status: unknown): unknown {
  return JSON.parse(JSON.stringify(status ?? {}, (field, value) => (field === 'message' ? undefined : value)));
}
