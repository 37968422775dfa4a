/**
 * Runs errands: CSI driver calls made in the background for one object. A reconcile starts the errand, and the object
 * is requeued when it finishes. A hanging driver therefore blocks no other driver, and errands that name a node are not
 * blocked by a driver that hangs on another node.
 */
import type { TypedObject } from '../../../api/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { KeyedSemaphore } from '../../../lib/async/keyed-semaphore.ts';
import type { ControlLoop } from '../../runtime/control-loop.ts';
import { type DriverPlace, isAway } from './drivers.ts';
import { Retries } from './retries.ts';

/**
 * The maximum number of concurrent errands per driver and node. A driver's errands that name no node share one such
 * limit.
 */
const atOnce = 8;
/** The maximum backoff for an unreachable driver or agent. Nothing signals its return, and retrying is cheap. */
const awayMs = 10_000;
/**
 * The pause after a repeated driver call for the same cached version of an object, so that a stale cache does not cause
 * a busy loop.
 */
const repeatPauseMs = 1_000;

export interface Errand {
  /** The node on which the driver is called, if only one node is possible. */
  readonly node?: string | undefined;
  readonly driver: string;
  /**
   * Does the work, and resolves with when to requeue the object. Undefined usually means immediately (see
   * `repeatPauseMs`). `not yet` means that the work is unfinished and is retried with backoff.
   *
   * @throws Error which is passed to `failed`
   */
  readonly work: () => Promise<ReconcileResult | 'not yet' | undefined>;
  /** Reports a failure of `work`, which is then retried with backoff. */
  readonly failed: (error: Error) => Promise<void>;
}

export class Errands {
  readonly #loop: Pick<ControlLoop<TypedObject>, 'context' | 'wake'>;
  readonly #turns = new KeyedSemaphore(atOnce);
  /**
   * The errands that are running or waiting for their turn, by object UID. The value says whether the object was
   * reconciled again meanwhile, and so may have changed.
   */
  readonly #underWay = new Map<string, boolean>();
  /** The cached object versions for which a background call has finished. */
  readonly #worked = new WeakSet<TypedObject>();
  readonly #retries: Retries;

  constructor(loop: Pick<ControlLoop<TypedObject>, 'context' | 'wake'>) {
    this.#loop = loop;
    this.#retries = new Retries(loop.context.clock);
  }

  /**
   * Starts the background call, unless one is running for the object or the object is backing off. Call this at the end
   * of a reconcile.
   */
  begin(object: TypedObject, errand: Errand): ReconcileResult | undefined {
    const { uid = '' } = object.metadata!;
    if (this.#underWay.has(uid)) {
      this.#underWay.set(uid, true);
      return undefined;
    }
    const requeueAfterMs = this.#retries.leftMs(uid);
    if (requeueAfterMs > 0) return { requeueAfterMs };
    this.#underWay.set(uid, false);
    void this.#run(uid, errand).then((next) => {
      const hasChanged = this.#underWay.get(uid);
      this.#underWay.delete(uid);
      const pauseMs = this.#worked.has(object) ? repeatPauseMs : 0;
      this.#worked.add(object);
      this.#loop.wake([object], hasChanged ? 0 : (next?.requeueAfterMs ?? pauseMs));
    });
    return undefined;
  }

  /** Runs the work and records its outcome for the backoff. Never rejects. */
  async #run(uid: string, { driver, node = '', work, failed }: Errand): Promise<ReconcileResult | undefined> {
    const { logger, signal } = this.#loop.context;
    try {
      const next = await this.#turns.run(`${driver} ${node}`, work, signal);
      if (next !== 'not yet') {
        this.#retries.forget(uid);
        return next;
      }
      this.#retries.failed(uid);
      return undefined;
    } catch (error) {
      this.#retries.failed(uid, isAway(error) ? awayMs : undefined);
      if (signal.aborted) return undefined;
      await failed(error as Error).catch((err: unknown) =>
        logger.warn({ err, driver }, 'cannot record a failed CSI driver call in an event or status'),
      );
      return undefined;
    }
  }
}

/** Returns the node if there is exactly one, otherwise undefined. */
export function onlyNodeOf([first, ...others]: readonly DriverPlace[]): string | undefined {
  return others.length === 0 ? first?.node : undefined;
}
