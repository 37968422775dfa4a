/**
 * Work for which a driver is asked. Only the object that it is for waits: a pass begins it, and the object is looked at again when it has ended. So a driver
 * that hangs holds up no other one, and one that hangs on one node is still asked on the others.
 */
import type { TypedObject } from '../../../api/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { KeyedSemaphore } from '../../../lib/async/keyed-semaphore.ts';
import type { ControlLoop } from '../../runtime/control-loop.ts';
import { type DriverPlace, isAway } from './drivers.ts';
import { Retries } from './retries.ts';

/** As many are with one driver on one node. */
const atOnce = 8;
/** Nobody tells when an agent answers again, and to ask one that does not costs little. */
const awayMs = 10_000;
/** A cache that still shows the same version after two errands is late, and the work must not spin meanwhile. */
const repeatPauseMs = 1_000;

export interface Errand {
  /** On which node it is asked, if that cannot be chosen. */
  readonly node?: string | undefined;
  readonly driver: string;
  /**
   * Resolves to when the object is to be looked at again if nothing happens; undefined: at once; `not yet`: the driver is at it, and is asked again, later and
   * later.
   *
   * @throws Error what `failed` gets
   */
  readonly work: () => Promise<ReconcileResult | 'not yet' | undefined>;
  /** The next try comes later and later. */
  readonly failed: (error: Error) => Promise<void>;
}

export class Errands {
  readonly #loop: Pick<ControlLoop<TypedObject>, 'context' | 'wake'>;
  readonly #turns = new KeyedSemaphore(atOnce);
  /** By uid: whether the object has changed since. */
  readonly #underWay = new Map<string, boolean>();
  /** The cached versions for which an errand has ended. */
  readonly #worked = new WeakSet<TypedObject>();
  readonly #retries: Retries;

  constructor(loop: Pick<ControlLoop<TypedObject>, 'context' | 'wake'>) {
    this.#loop = loop;
    this.#retries = new Retries(loop.context.clock);
  }

  /** For the end of a pass: begins it, unless one is under way for the object, or it is too early for the next. */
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

  /** Never rejects. */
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
      await failed(error as Error).catch((err: unknown) => logger.warn({ err, driver }, 'a failure could not be told'));
      return undefined;
    }
  }
}

/** Where a volume can only be reached from there. */
export function onlyNodeOf([first, ...others]: readonly DriverPlace[]): string | undefined {
  return others.length === 0 ? first?.node : undefined;
}
