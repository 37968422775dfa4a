/** Creates and deletes the pods of a workload, and records events on the workload for successes and failures. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { Owned } from '../runtime/owned.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import type { CreateWindow } from './create-window.ts';
import { PendingBudget, podBytes } from './pending-budget.ts';

/** The factor by which each batch of new pods is larger than the previous one. */
const growth = 8;
/** The maximum size of `#doomed`. The oldest entry is evicted first. */
const maxDoomed = 1_000;
const tooManyPending =
  "too many Pending pods for the control plane's memory. More pods will be created as the Pending ones start: add nodes or scale down";

export class PodControl {
  readonly #pods: Owned<Pod>;
  readonly #budget: PendingBudget;
  readonly #recorder: EventRecorder;
  /** UIDs of owners whose namespace is terminating. No more pods are created for them. */
  readonly #doomed = new Set<string>();

  constructor(pods: Owned<Pod>, recorder: EventRecorder) {
    this.#pods = pods;
    this.#budget = PendingBudget.of(pods.informer);
    this.#recorder = recorder;
  }

  /** Returns how many pods like this one the owner may create now. Larger requests are truncated. */
  room(owner: TypedObject, pod: Pod): number {
    return this.#budget.room(owner.metadata!.uid!, podBytes(pod));
  }

  /**
   * Creates as many of the pods as the budget for Pending pods allows, in batches of 1, 8, 64, …, so that an exhausted
   * quota does not cause a flood of rejections. Stops at the first failed batch.
   */
  create<W>(owner: TypedObject, wanted: readonly W[], podFor: (one: W) => Pod): Promise<void>;
  create(owner: TypedObject, pods: readonly Pod[]): Promise<void>;
  async create<W>(owner: TypedObject, wanted: readonly W[], podFor = (one: W) => one as Pod): Promise<void> {
    if (wanted.length === 0 || this.#isDoomed(owner)) return;
    await this.#withinBudget(owner, podFor(wanted[0]!), wanted.length, async (count) => {
      for (let done = 0, batch = 1; done < count; done += batch, batch *= growth)
        await all(
          wanted
            .slice(done, Math.min(count, done + batch))
            .map(podFor)
            .map((pod) => this.#create(owner, pod)),
        );
    });
  }

  /** Creates up to `count` copies of a pod with a `generateName`, as far as the budget for Pending pods allows. */
  async createCopies(owner: TypedObject, pod: Pod, count: number, window?: CreateWindow): Promise<void> {
    if (count === 0 || this.#isDoomed(owner)) return;
    const results = await this.#withinBudget(owner, pod, count, (allowed) => {
      const create = () => this.#pods.createCopies(owner, pod, allowed);
      return window ? window.track(allowed, create) : create();
    });
    for (const result of results) if (result.status === 'fulfilled') this.#reportCreated(owner, result);
    const failed = results.find(({ status }) => status === 'rejected');
    if (failed) this.#reportCreated(owner, failed);
  }

  /** Deletes the pods concurrently, and throws the first failure after all have settled. */
  async delete(owner: TypedObject, pods: readonly Pod[]): Promise<void> {
    await all(pods.map((pod) => this.#delete(owner, pod)));
  }

  /**
   * Calls `create` with as many of the `wanted` pods as the budget for Pending pods allows.
   *
   * @throws Error if not even one pod fits
   */
  #withinBudget<R>(owner: TypedObject, pod: Pod, wanted: number, create: (count: number) => Promise<R>): Promise<R> {
    const uid = owner.metadata!.uid!;
    const bytes = podBytes(pod);
    const count = Math.min(wanted, this.#budget.room(uid, bytes));
    if (count > 0) return this.#budget.reserve(uid, count, bytes, () => create(count));
    this.#recordEvent(owner, 'Warning', 'FailedCreate', `Error creating: ${tooManyPending}`);
    throw new Error(tooManyPending);
  }

  #isDoomed({ metadata }: TypedObject): boolean {
    return this.#doomed.has(metadata?.uid ?? '');
  }

  async #create(owner: TypedObject, pod: Pod): Promise<void> {
    const [result] = await Promise.allSettled([this.#pods.create(owner, pod)]);
    this.#reportCreated(owner, result);
  }

  /**
   * Records the event for a creation. A rejection because the namespace is terminating gets no event, and stops further
   * creations for the owner.
   *
   * @throws the creation's error, unless the namespace is terminating
   */
  #reportCreated(owner: TypedObject, result: PromiseSettledResult<Pod>): void {
    if (result.status === 'fulfilled') {
      this.#recordEvent(owner, 'Normal', 'SuccessfulCreate', `Created pod: ${result.value.metadata?.name}`);
      return;
    }
    const { reason } = result;
    if (isNamespaceTerminating(reason)) {
      this.#doomed.add(owner.metadata!.uid!);
      if (this.#doomed.size > maxDoomed) this.#doomed.delete(this.#doomed.values().next().value!);
      return;
    }
    this.#recordEvent(owner, 'Warning', 'FailedCreate', `Error creating: ${textOf(reason)}`);
    throw reason;
  }

  async #delete(owner: TypedObject, pod: Pod): Promise<void> {
    try {
      await this.#pods.delete(owner, pod);
      this.#recordEvent(owner, 'Normal', 'SuccessfulDelete', `Deleted pod: ${pod.metadata?.name}`);
    } catch (error) {
      // Ignore a pod that is already gone. Conflict means that a new pod has taken its name.
      if (isReason(error, 'NotFound') || isReason(error, 'Conflict')) return;
      this.#recordEvent(owner, 'Warning', 'FailedDelete', `Error deleting: ${textOf(error)}`);
      throw error;
    }
  }

  #recordEvent(owner: TypedObject, type: 'Normal' | 'Warning', reason: string, message: string): void {
    this.#recorder.record(owner, type, reason, message);
  }
}

async function all(requests: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(requests)).find(({ status }) => status === 'rejected');
  if (failed) throw (failed as PromiseRejectedResult).reason;
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
