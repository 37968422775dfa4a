/**
 * Gives controllers the class form that released callers construct. The classes run today's controllers, with all their
 * guards against stale caches. Our own code calls the controller functions.
 */
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext, LoopSteps } from './context.ts';
import type { Runnable } from './control-loop.ts';

/** A context that may lack `clientOf`. Every account then uses `client`. */
export type ReleasedContext = Omit<ControllerContext, 'clientOf'> & Partial<Pick<ControllerContext, 'clientOf'>>;

export class ReleasedController<R extends Runnable = Runnable> {
  protected readonly controller: R;
  readonly #loops: LoopSteps[] = [];
  #isRunning = false;
  /** Settles when the last call of `reconcile` has ended. Passes must not overlap. */
  #lastPass: Promise<unknown> = Promise.resolve();

  constructor(context: ReleasedContext, create: (context: ControllerContext) => R) {
    const clientOf = context.clientOf ?? (() => context.client);
    this.controller = create({ ...context, clientOf, onLoop: (loop) => this.#loops.push(loop) });
  }

  async run(): Promise<void> {
    this.#isRunning = true;
    await this.#lastPass;
    await this.controller.run();
  }

  /** Waits for the caches, and reconciles one object. After `run` was called, it only enqueues the object. */
  reconcile(key: string): Promise<ReconcileResult | undefined> {
    return this.reconcileIn(this.#loops[0]?.kind, key);
  }

  protected async reconcileIn(kind: string | undefined, key: string): Promise<ReconcileResult | undefined> {
    const loop = this.#loops.find((one) => one.kind === kind);
    if (!loop) throw new Error(`cannot reconcile "${key}": this controller has no loop for such objects`);
    if (this.#isRunning) {
      loop.wake(key);
      return undefined;
    }
    const pass = this.#lastPass.then(async () => {
      await this.prepare();
      return loop.pass(key);
    });
    // The caller receives the error through `pass`.
    this.#lastPass = pass.catch(() => undefined);
    return pass;
  }

  protected async prepare(): Promise<void> {
    const prepared = await Promise.all(this.#loops.map((loop) => loop.prepare()));
    if (prepared.includes(false)) throw new Error('the controller was stopped before its caches had synced');
  }
}
