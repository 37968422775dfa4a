/**
 * Keeps {@link Activity} up to date with the object that a loop is processing. One run of a loop on one object is
 * called a pass. Passes interleave at every `await`, so promise hooks track them. The hooks are installed only while a
 * pass is in progress.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { getHeapStatistics, promiseHooks } from 'node:v8';
import { Activity, decodeSubject } from './activity.ts';
import type { Subject } from './record.ts';

const heapSampleMs = 250;
/**
 * Errors are attributed to a pass for only this long after it ends, because watches and connections keep the async
 * context of the pass that opened them.
 */
const aftermathMs = 1_000;

interface Pass {
  readonly text: string;
  endedMs: number | undefined;
}

export class WorkTracker {
  readonly activity = new Activity();
  readonly #passes = new AsyncLocalStorage<Pass>();
  #underWay = 0;
  #removeHooks: (() => void) | undefined;
  #shown: string | undefined;
  #isTurnOpen = false;
  #nextHeapSampleMs = 0;

  /** `text` is the result of `encodeSubject`. */
  runSync<R>(text: string, task: () => R): R {
    const outer = this.#shown;
    this.#show(text);
    try {
      return task();
    } finally {
      this.#show(outer);
    }
  }

  async run<R>(text: string, task: () => Promise<R>): Promise<R> {
    const pass: Pass = { text, endedMs: undefined };
    this.#underWay++;
    this.#removeHooks ??= promiseHooks.createHook({ before: this.#resumed, after: this.#suspended }) as () => void;
    try {
      return await this.runSync(text, () => this.#passes.run(pass, task));
    } finally {
      pass.endedMs = performance.now();
      this.#underWay--;
      this.#openTurn();
    }
  }

  /**
   * Returns the object whose pass started the code that threw, or undefined if there is no such pass or it ended more
   * than `aftermathMs` ago. Call it from an uncaught error handler.
   */
  origin(): Subject | undefined {
    const pass = this.#passes.getStore();
    if (!pass || (pass.endedMs !== undefined && performance.now() - pass.endedMs > aftermathMs)) return undefined;
    return decodeSubject(pass.text);
  }

  readonly #resumed = (): void => {
    const pass = this.#passes.getStore();
    if (pass && pass.endedMs === undefined) this.#show(pass.text);
  };

  readonly #suspended = (): void => {
    if (this.#shown !== undefined) this.#show(undefined);
  };

  #show(text: string | undefined): void {
    this.#openTurn();
    this.#shown = text;
    this.activity.show(text);
  }

  #openTurn(): void {
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    setImmediate(this.#endTurn);
    const nowMs = performance.now();
    if (nowMs < this.#nextHeapSampleMs) return;
    this.#nextHeapSampleMs = nowMs + heapSampleMs;
    this.activity.heapUsedBytes = getHeapStatistics().used_heap_size;
  }

  readonly #endTurn = (): void => {
    this.#isTurnOpen = false;
    this.activity.endTurn();
    if (this.#underWay > 0) return;
    this.#removeHooks?.();
    this.#removeHooks = undefined;
  };
}
