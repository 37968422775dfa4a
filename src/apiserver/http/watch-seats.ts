/**
 * Limits the open watches of one master. Each costs a few KiB and some work on every write, for as long as its client
 * keeps it open. The same class limits other long-running requests, such as pod streams.
 */
import { ApiError } from '../../api/status.ts';
import type { UserInfo } from '../types.ts';

/** The per-user limit keeps one user from using up the total limit. */
const defaultLimits = { total: 20_000, perUser: 10_000 };
const retrySeconds = 5;

export interface SeatLimits {
  readonly total: number;
  readonly perUser: number;
}

export class WatchSeats {
  readonly #limits: SeatLimits;
  readonly #byUser = new Map<string, number>();
  readonly #what: string;
  #taken = 0;

  /** `what` names the counted items in error messages, such as "watches". */
  constructor(limits = defaultLimits, what = 'watches') {
    this.#limits = limits;
    this.#what = what;
  }

  /**
   * Counts one more open watch or stream for the user. Returns a function that releases it, which must be called
   * exactly once.
   *
   * @throws ApiError TooManyRequests
   */
  take({ name }: UserInfo): () => void {
    const own = this.#byUser.get(name) ?? 0;
    if (this.#taken >= this.#limits.total) throw refused(`this server has ${this.#taken} open ${this.#what}`);
    if (own >= this.#limits.perUser) throw refused(`user "${name}" has ${own} open ${this.#what} on this server`);
    this.#taken++;
    this.#byUser.set(name, own + 1);
    return () => this.#giveBack(name);
  }

  /**
   * Counts against the limits while `work` runs.
   *
   * @throws ApiError TooManyRequests, or the error of `work`
   */
  async during(user: UserInfo, work: () => Promise<void>): Promise<void> {
    const release = this.take(user);
    try {
      await work();
    } finally {
      release();
    }
  }

  get isEmpty(): boolean {
    return this.#taken === 0;
  }

  #giveBack(name: string): void {
    this.#taken--;
    const left = this.#byUser.get(name)! - 1;
    if (left === 0) this.#byUser.delete(name);
    else this.#byUser.set(name, left);
  }
}

function refused(reason: string): ApiError {
  return new ApiError('TooManyRequests', `${reason}, which is the limit: close some of them, or try again later`, {
    retryAfterSeconds: retrySeconds,
  });
}
