/**
 * Control loops declare which object they are working on, so that a master can quarantine an object that blocks or
 * crashes them (src/server/quarantine). Without a guard, the work runs unchecked.
 */
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { keyOf } from './object-cache.ts';

/**
 * The names of the control loops that treat all pods of a template alike. For these loops, a pod that belongs to a
 * workload is quarantined through that workload.
 */
export const schedulerLoop = 'scheduler';
export const handlersLoop = 'watch-handlers';

export interface Work {
  readonly loop: string;
  readonly resource: GroupVersionResource;
  readonly object: TypedObject;
}

export interface ObjectGuard {
  isHeld(work: Work): boolean;
  /** Called whenever any object is released, until the signal aborts. */
  onRelease(listener: () => void, signal: AbortSignal): void;
  /** `run` and `runSync` call `task`, and return its result or throw its error. */
  run<R>(work: Work, task: () => Promise<R>): Promise<R>;
  runSync<R>(work: Work, task: () => R): R;
}

export interface LoopGuardOptions extends Omit<Work, 'object'> {
  readonly guard: ObjectGuard | undefined;
  readonly signal: AbortSignal;
  /** Called for a skipped object that may have been released from quarantine. */
  resume(key: string): void;
}

/** Binds the guard to one loop and one resource. */
export class LoopGuard {
  readonly #options: LoopGuardOptions;
  #skipped: Set<string> | undefined;

  constructor(options: LoopGuardOptions) {
    this.#options = options;
  }

  /** Whether the loop must skip the object until `resume` is called with `key`, which defaults to `namespace/name`. */
  skips(object: TypedObject, key?: string): boolean {
    const { guard, loop, resource, signal } = this.#options;
    if (!guard?.isHeld({ loop, resource, object })) return false;
    if (!this.#skipped) guard.onRelease(() => this.#resumeAll(), signal);
    this.#skipped ??= new Set();
    this.#skipped.add(key ?? keyOf(object));
    return true;
  }

  run<R>(object: TypedObject, task: () => Promise<R>): Promise<R> {
    const { guard, loop, resource } = this.#options;
    return guard ? guard.run({ loop, resource, object }, task) : task();
  }

  runSync<R>(object: TypedObject, task: () => R): R {
    const { guard, loop, resource } = this.#options;
    return guard ? guard.runSync({ loop, resource, object }, task) : task();
  }

  #resumeAll(): void {
    const keys = this.#skipped ?? [];
    this.#skipped = new Set();
    for (const key of keys) this.#options.resume(key);
  }
}
