/**
 * Caches the keys of an OpenID Connect provider. Cached keys stay in use until a refresh succeeds, so users can
 * authenticate while the provider is down. Old keys are refreshed in the background. A token that no cached key
 * verifies can also trigger a refresh, and waits for it.
 */
import { createLocalJWKSet, type JSONWebKeySet } from 'jose';
import type { Clock } from '../../lib/clock.ts';
import type { HttpsEndpoint } from '../outgoing/https-endpoint.ts';

const timeoutMs = 10_000;
const maxAgeMs = 10 * 60_000;
/** The minimum time between fetches once keys are cached, so that tokens with bogus keys cannot flood the provider. */
const pauseMs = 10_000;

export type KeySet = ReturnType<typeof createLocalJWKSet>;

export class ProviderKeys {
  /** The endpoint that serves the provider's discovery document. It is also used to fetch the keys. */
  readonly #endpoint: HttpsEndpoint;
  readonly #issuer: string;
  readonly #clock: Clock;
  #known: KeySet | undefined;
  #reading: Promise<KeySet> | undefined;
  #fetchedMs = Number.NEGATIVE_INFINITY;

  constructor(endpoint: HttpsEndpoint, issuer: string, clock: Clock) {
    this.#endpoint = endpoint;
    this.#issuer = issuer;
    this.#clock = clock;
  }

  /** @throws Error if no keys are cached and the fetch fails */
  async current(): Promise<KeySet> {
    if (!this.#known) return this.#read();
    if (this.#clock.monotonicMs() - this.#fetchedMs > maxAgeMs) this.#read().catch(() => undefined);
    return this.#known;
  }

  /**
   * Returns keys that were fetched later than `tried`, or undefined if there are none and the last fetch was too recent
   * to fetch again.
   *
   * @throws Error if the fetch fails
   */
  async newerThan(tried: KeySet): Promise<KeySet | undefined> {
    if (!this.#reading && this.#clock.monotonicMs() - this.#fetchedMs <= pauseMs)
      return this.#known === tried ? undefined : this.#known;
    return this.#read();
  }

  #read(): Promise<KeySet> {
    if (!this.#reading) {
      this.#fetchedMs = this.#clock.monotonicMs();
      this.#reading = this.#fetch().finally(() => {
        this.#reading = undefined;
      });
    }
    return this.#reading;
  }

  async #fetch(): Promise<KeySet> {
    const described = (await this.#endpoint.call('GET', undefined, timeoutMs)) as {
      issuer?: string;
      jwks_uri?: string;
    };
    if (described.issuer !== this.#issuer)
      throw new Error(
        `the issuer in the provider's discovery document (${JSON.stringify(described.issuer)}) differs from the configured issuer`,
      );
    const url = new URL(described.jwks_uri ?? '');
    if (url.protocol !== 'https:') throw new Error("the provider's jwks_uri is not an https URL");
    this.#known = createLocalJWKSet((await this.#endpoint.call('GET', undefined, timeoutMs, url)) as JSONWebKeySet);
    return this.#known;
  }
}
