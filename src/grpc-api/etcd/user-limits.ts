/**
 * Limits the connections, calls and watches of each user (the client certificate's common name) on the etcd port, so
 * that one client cannot starve the others.
 */

export interface EtcdUserLimits {
  readonly connections: number;
  readonly calls: number;
  readonly watches: number;
}

/**
 * The limits per user. The one for connections is half of the port's limit. Those for calls and watches are meant to
 * leave ample room for a busy kube-apiserver.
 */
export const defaultUserLimits: EtcdUserLimits = { connections: 5_000, calls: 20_000, watches: 100_000 };

export class UserCounter {
  readonly #limit: number;
  readonly #what: string;
  readonly #counts = new Map<string, number>();

  constructor(limits: EtcdUserLimits, what: keyof EtcdUserLimits) {
    this.#limit = limits[what];
    this.#what = what;
  }

  /**
   * Returns an error message if the user is at the limit. Otherwise counts one more until {@link release}, and returns
   * undefined.
   */
  take(user: string): string | undefined {
    const count = this.#counts.get(user) ?? 0;
    if (count >= this.#limit)
      return `etcdserver: too many requests: user "${user}" has ${count} open ${this.#what} on this member, which is the limit`;
    this.#counts.set(user, count + 1);
    return undefined;
  }

  release(user: string, amount = 1): void {
    const left = (this.#counts.get(user) ?? 0) - amount;
    if (left > 0) this.#counts.set(user, left);
    else this.#counts.delete(user);
  }
}
