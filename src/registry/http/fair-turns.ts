/**
 * Limits concurrent requests and shares the slots fairly among users. A user gets a slot only while they hold fewer
 * slots than are free: one user holds at most half, the next half of the rest, and so on. The queue is bounded too.
 */
import type { RegistryUser } from '../access.ts';
import { RegistryError } from '../registry-error.ts';

export interface TurnLimits {
  readonly running: number;
  readonly waitingPerUser: number;
  readonly waiting: number;
}

/**
 * Sized for a rollout in which 1,000 nodes pull three layers each as the same user, and get most of them from other
 * nodes.
 */
export const defaultTurnLimits: TurnLimits = { running: 128, waitingPerUser: 1_024, waiting: 8_192 };

interface Share {
  running: number;
  readonly waiting: Set<() => void>;
}

export class FairTurns {
  readonly #limits: TurnLimits;
  readonly #shares = new Map<string, Share>();
  #running = 0;
  #waiting = 0;

  constructor(limits: TurnLimits = defaultTurnLimits) {
    this.#limits = limits;
  }

  /** @throws RegistryError TOOMANYREQUESTS, the signal's reason, or the error of `work` */
  async run<T>(user: RegistryUser, work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    const key = shareOf(user);
    const share = this.#shares.get(key) ?? { running: 0, waiting: new Set() };
    this.#shares.set(key, share);
    try {
      if (share.waiting.size === 0 && this.#hasRoom(share)) this.#take(share);
      else await this.#wait(key, share, signal);
      try {
        return await work();
      } finally {
        share.running--;
        this.#running--;
        this.#admit();
      }
    } finally {
      if (share.running === 0 && share.waiting.size === 0 && this.#shares.get(key) === share) this.#shares.delete(key);
    }
  }

  #hasRoom(share: Share): boolean {
    return share.running < this.#limits.running - this.#running;
  }

  #take(share: Share): void {
    share.running++;
    this.#running++;
  }

  #wait(key: string, share: Share, signal: AbortSignal): Promise<void> {
    const isOwnLimit = share.waiting.size >= this.#limits.waitingPerUser;
    if (isOwnLimit || this.#waiting >= this.#limits.waiting) {
      const message = `too many requests ${isOwnLimit ? `from ${key} ` : ''}are waiting for the registry: try again later`;
      throw new RegistryError('TOOMANYREQUESTS', message, { headers: { 'retry-after': '1' } });
    }
    return new Promise((resolve, reject) => {
      const leave = () => {
        share.waiting.delete(begin);
        this.#waiting--;
        signal.removeEventListener('abort', giveUp);
      };
      const begin = () => {
        leave();
        this.#take(share);
        resolve();
      };
      const giveUp = () => {
        leave();
        reject(signal.reason);
      };
      share.waiting.add(begin);
      this.#waiting++;
      signal.addEventListener('abort', giveUp);
    });
  }

  /** Admits the user with the fewest running requests first; among equals, the one served longest ago. */
  #admit(): void {
    while (this.#waiting > 0) {
      let next: [string, Share] | undefined;
      for (const entry of this.#shares)
        if (entry[1].waiting.size > 0 && (!next || entry[1].running < next[1].running)) next = entry;
      if (!next || !this.#hasRoom(next[1])) return;
      const [key, share] = next;
      this.#shares.delete(key);
      this.#shares.set(key, share);
      share.waiting.values().next().value?.();
    }
  }
}

/**
 * Returns the key under which a user's requests are counted. The service accounts of a namespace count as one user,
 * because any number of them can be created.
 */
function shareOf({ name }: RegistryUser): string {
  const namespace = /^system:serviceaccount:([^:]+):/.exec(name)?.[1];
  return namespace === undefined ? `user "${name}"` : `namespace "${namespace}"`;
}
