/**
 * HTTP clients for control loops that run outside the API server. Writes are sent only while `mayWrite` returns true:
 * with leader election, while this process is certain that it holds the Lease. Concurrency is limited, and requests
 * that get 429 are retried.
 */
import { ApiError, isReason } from '../../api/status.ts';
import { countedClient } from '../../client/counted-client.ts';
import { HttpClient } from '../../client/http-client.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import type { ApiClient } from '../../client/types.ts';
import { backoffMs } from '../../lib/async/backoff.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import { ServiceAccountToken } from './service-account-token.ts';

/**
 * The limit on concurrent requests of all control loops. By default, an upstream API server allows 200 writes and 400
 * reads in total.
 */
const requestsAtOnce = 64;
/** The retry limit for 429 responses. */
const maxTries = 10;
const retryBaseMs = 250;
const retryMaxMs = 5_000;
const maxTold = 100;
/** The time to wait for writes in flight when leadership ends. */
const drainMs = 5_000;

export interface LoopClientsOptions {
  readonly access: ClusterAccess;
  /** The field manager for writes: the name of the upstream component that this process replaces. */
  readonly program: string;
  readonly mayWrite: () => boolean;
  /** Receives one warning for each missing permission, up to `maxTold` warnings. */
  readonly logger: Logger;
  /** Whether each loop uses its upstream ServiceAccount. Otherwise all use the kubeconfig's user. */
  readonly ownAccounts: boolean;
}

export class LoopClients {
  /** The client for the kubeconfig's user. */
  readonly client: ApiClient;
  readonly #options: LoopClientsOptions;
  readonly #root: HttpClient;
  readonly #accounts = new Map<string, HttpClient>();
  readonly #turns = new Semaphore(requestsAtOnce);
  readonly #writes = new Set<Promise<unknown>>();
  readonly #host: string;
  readonly #warned = new Set<string>();
  #isClosed = false;

  constructor(options: LoopClientsOptions) {
    this.#options = options;
    this.#host = new URL(options.access.server).host;
    const { access, program } = options;
    this.#root = new HttpClient(access, { program, around: (method, send) => this.#inTurn(method, send) });
    this.client = countedClient(this.#root, this.#host);
  }

  /** `account` is a ServiceAccount in `kube-system`. */
  clientOf(account: string): ApiClient {
    return this.#options.ownAccounts ? countedClient(this.#of(account), this.#host) : this.client;
  }

  /** Sends a GET to any path, such as `/apis`. */
  raw(path: string, options: { readonly accept?: string; readonly account?: string } = {}): Promise<string> {
    return this.#of(options.account).raw(path, options.accept);
  }

  #of(account: string | undefined): HttpClient {
    if (!this.#options.ownAccounts || account === undefined) return this.#root;
    const client = this.#accounts.get(account) ?? this.#open(account);
    this.#accounts.set(account, client);
    return client;
  }

  #open(account: string): HttpClient {
    const token = new ServiceAccountToken(this.#root, account);
    const { server, ca, serverName, insecureSkipVerify, proxyUrl, namespace } = this.#options.access;
    // Omits the client certificate, which would take precedence over the token.
    const access: ClusterAccess = {
      ...{ server, ca, serverName, insecureSkipVerify, proxyUrl, namespace },
      get token() {
        return token.value;
      },
    };
    return new HttpClient(access, {
      program: this.#options.program,
      around: async (method, send) => {
        await token.renew();
        try {
          return await this.#inTurn(method, send);
        } catch (error) {
          // The ServiceAccount may have been recreated, which invalidates its token.
          if (isReason(error, 'Unauthorized')) token.forget();
          throw error;
        }
      },
    });
  }

  /** Stops sending writes. Resolves when the writes in flight have completed or the drain times out. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const over = new AbortController();
    await Promise.race([Promise.allSettled(this.#writes), sleep(drainMs, { signal: over.signal })]);
    over.abort();
    for (const client of [this.#root, ...this.#accounts.values()]) client.close();
  }

  #inTurn<T>(method: string, send: () => Promise<T>): Promise<T> {
    const answer = this.#turns.run(() => this.#sendRetrying(method, send));
    if (method === 'GET') return answer;
    this.#writes.add(answer);
    const end = () => this.#writes.delete(answer);
    answer.then(end, end);
    return answer;
  }

  async #sendRetrying<T>(method: string, send: () => Promise<T>): Promise<T> {
    for (let failures = 0; ; failures++) {
      if (method !== 'GET' && (this.#isClosed || !this.#options.mayWrite()))
        throw new ApiError('Conflict', 'the write was not sent, because this process is no longer the leader');
      try {
        return await send();
      } catch (error) {
        if (isReason(error, 'Forbidden')) this.#warnOnce((error as Error).message);
        if (!isReason(error, 'TooManyRequests') || failures === maxTries || this.#isClosed) throw error;
      }
      await sleep(backoffMs(failures, retryBaseMs, retryMaxMs) * (0.5 + Math.random()));
    }
  }

  /**
   * Logs each RBAC denial (`KIND "NAME" is forbidden: User "X" cannot VERB resource …`) once, whatever the object's
   * name. Other Forbidden errors, such as quotas, do not match.
   */
  #warnOnce(message: string): void {
    const what = /User .* cannot .*/.exec(message)?.[0].replace(/ in the namespace .*/, '');
    if (what === undefined || this.#warned.has(what) || this.#warned.size === maxTold) return;
    this.#warned.add(what);
    this.#options.logger.warn(
      { error: message },
      'a permission is missing, so a control loop cannot do all of its work',
    );
  }
}
