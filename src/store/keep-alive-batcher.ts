/**
 * Combines the unfenced lease renewals of one event loop turn into commands of up to `maxLeasesPerCommand` leases,
 * since thousands of clients may each hold a lease.
 */
import { maxLeasesPerCommand } from './limits.ts';
import { StoreError, type WriteOptions } from './types.ts';

type Ttls = readonly (number | undefined)[];

interface Call {
  readonly ids: readonly bigint[];
  resolve(ttlSeconds: (number | undefined)[]): void;
  reject(error: unknown): void;
}

export class KeepAliveBatcher {
  readonly #propose: (ids: readonly bigint[], options: WriteOptions) => Promise<Ttls>;
  #calls: Call[] = [];
  #leases = 0;

  constructor(propose: (ids: readonly bigint[], options: WriteOptions) => Promise<Ttls>) {
    this.#propose = propose;
  }

  /**
   * Returns the renewed TTL of each lease, or undefined for one that does not exist. Only a fenced call uses `options`;
   * a batched call has the default proposal timeout and cannot be aborted.
   */
  keepAlive(ids: readonly bigint[], options: WriteOptions): Promise<(number | undefined)[]> {
    if (ids.length > maxLeasesPerCommand)
      return Promise.reject(
        new StoreError(
          'too-many-operations',
          `the request has ${ids.length} leases, but the limit is ${maxLeasesPerCommand}`,
        ),
      );
    // A fenced renewal is proposed alone, so that its rejection does not affect other callers.
    if (options.fenceTerm !== undefined) return this.#propose(ids, options).then((ttlSeconds) => [...ttlSeconds]);
    if (this.#leases + ids.length > maxLeasesPerCommand) this.#flush();
    this.#leases += ids.length;
    return new Promise((resolve, reject) => {
      this.#calls.push({ ids, resolve, reject });
      if (this.#calls.length > 1) return;
      const calls = this.#calls;
      setImmediate(() => {
        if (this.#calls === calls) this.#flush();
      });
    });
  }

  #flush(): void {
    const calls = this.#calls;
    this.#calls = [];
    this.#leases = 0;
    // A lease that appears twice in the batch is renewed once.
    const ids = [...new Set(calls.flatMap((call) => call.ids))];
    this.#propose(ids, {}).then(
      (ttlSeconds) => {
        const byId = new Map(ids.map((id, i) => [id, ttlSeconds[i]]));
        for (const call of calls) call.resolve(call.ids.map((id) => byId.get(id)));
      },
      (error: unknown) => {
        for (const call of calls) call.reject(error);
      },
    );
  }
}
