/**
 * A token for a ServiceAccount in `kube-system`, renewed before it expires. The account is created if it does not
 * exist.
 */
import type { TokenRequest } from '../../api/generated/types/authentication-v1.ts';
import type { ServiceAccount } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { resourcePath } from '../../client/paths.ts';

const namespace = 'kube-system';
const lifeSeconds = 3_600;
/** The share of the requested lifetime after which a token is replaced. */
const renewAfter = 0.8;

export class ServiceAccountToken {
  readonly #client: HttpClient;
  readonly #name: string;
  #renewal: Promise<void> | undefined;
  #renewAtMs = 0;
  value: string | undefined;

  constructor(client: HttpClient, name: string) {
    this.#client = client;
    this.#name = name;
  }

  /** Renews the token if it is due. Concurrent callers share one renewal. */
  renew(): Promise<void> {
    if (this.value !== undefined && performance.now() < this.#renewAtMs) return Promise.resolve();
    this.#renewal ??= this.#request().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  forget(): void {
    this.value = undefined;
  }

  async #request(): Promise<void> {
    const startedMs = performance.now();
    const { status } = await this.#post().catch(async (error: unknown) => {
      if (!isReason(error, 'NotFound')) throw error;
      await this.#createAccount();
      return this.#post();
    });
    this.value = status!.token;
    this.#renewAtMs = startedMs + lifeSeconds * 1_000 * renewAfter;
  }

  #post(): Promise<TokenRequest> {
    const path = resourcePath(resources.serviceAccounts, namespace, this.#name, 'token');
    return this.#client.post<TokenRequest>(path, {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: { audiences: [], expirationSeconds: lifeSeconds },
    });
  }

  async #createAccount(): Promise<void> {
    const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: this.#name, namespace } };
    await this.#client.create<ServiceAccount>(resources.serviceAccounts, account).catch((error: unknown) => {
      if (!isReason(error, 'AlreadyExists')) throw error;
    });
  }
}
