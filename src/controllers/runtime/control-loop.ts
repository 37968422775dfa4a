/**
 * What every controller needs: caches that wake objects, one queue, workers, and no pass before the caches show what the last one wrote.
 *
 * A controller says which objects it is for, what they own and what else concerns them; then it gives `runs` a function that brings
 * one object closer to what it asks for. That function is called again after every change and after every failure, so it may stop
 * anywhere. docs/internals/controllers.md has an example.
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

/** Safety only: the change that makes our own writes visible wakes the object long before. */
const invisibleRetryMs = 30_000;
/** A failing object's status is reworded only this often. Each write wakes the object, which would defeat its backoff. */
const rewordMs = 30_000;

export interface ControlledKind {
  readonly resource: GroupVersionResource;
  readonly kind: string;
  /** Whom its events are from; default `KIND-controller`. */
  readonly component?: string;
}

export interface Change<T> {
  readonly object: T;
  /** Of an update: the state before. */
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
  /** Whether a change of one of ours leads to a pass; default all. */
  readonly concerns?: (object: T) => boolean;
  /** For what an object that is gone has left behind. */
  readonly bury?: (key: string) => Promise<void>;
  /** In place of a pass, for a quarantined object that is being deleted: removes what the deletion waits for. */
  readonly abandon?: (key: string) => Promise<void>;
  /** Once all caches are filled, before the first pass. */
  readonly whenSynced?: () => void;
  /** Milliseconds between two passes of one object, where a pass costs much and the next change is close behind; default 0. */
  readonly restMs?: (object: T) => number;
}

export interface Runnable {
  /** Until the context's signal aborts. */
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
  /** Whose writes the caches have to show before the next pass. */
  readonly #writers: Writer[];
  /** When the last pass of an object that has to rest ended. */
  readonly #endedMs = new Map<string, number>();
  /** Objects whose last pass failed, and when their status may be reworded next. */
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
   * Objects that name ours as their controller. A change of one wakes its owner; one without a controller wakes those of its namespace
   * that `selects` it. Without `selects` nothing is adopted.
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

  /** Objects of others that ours depend on; `concerns` says which of ours a change wakes, default none. */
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

  /** For writes that do not go through the loop or what it owns. */
  awaits(writer: Writer): void {
    this.#writers.push(writer);
  }

  /** `workers`: objects worked on at once. One object is with one worker at a time. */
  runs(
    workers: number,
    reconcile: Reconcile<T>,
    { concerns = () => true, bury, abandon, whenSynced, restMs = () => 0 }: RunOptions<T> = {},
  ): Runnable {
    const share = new CpuShare(this.context.clock);
    const pass = (key: string) => share.run(() => this.#pass(key, reconcile, restMs, bury, abandon));
    const run = async () => {
      const { signal, logger } = this.context;
      if (!(await Promise.all(this.#synced)).every((synced) => synced)) return;
      // Only now: what concerns us may depend on the other caches. What is there already comes as added.
      const wake = (object: T) => concerns(object) && this.#queue.add(keyOf(object));
      this.objects.addHandler({ add: wake, update: wake, delete: wake });
      whenSynced?.();
      await runWorkers(this.#queue, workers, pass, signal, logger);
    };
    return { run };
  }

  /** Only if it differs, or if there are `annotations` to go with it. An object that is gone needs none. */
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

  /** Merges `patch` into the object, which is not looked at again before the cache shows it. An object that is gone needs none. */
  async patch(object: T, patch: object, subresource?: string): Promise<T | undefined> {
    const { namespace, name = '' } = object.metadata!;
    const key = { namespace, name };
    const patched = await gone(this.context.client.patch<T>(this.kind.resource, key, 'merge', patch, subresource));
    if (patched) this.#statuses.created(keyOf(object), patched);
    return patched;
  }

  /** After `delayMs`, if that is given; an earlier time that is set already stands. */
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
