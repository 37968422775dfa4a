/**
 * The client for upstream registries, with optional credentials. After a 429 it sends the registry no requests until
 * the time that the response names, for at most six hours. It also backs off briefly from an unreachable or failing
 * registry.
 */
import type { IncomingMessage } from 'node:http';
import { evictOldest } from '../../lib/cache/evict-oldest.ts';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import { bodyOf, OutgoingClient } from '../../lib/outgoing/outgoing-client.ts';
import { programVersion } from '../../lib/process/program.ts';
import type { DockerLogin } from '../docker-config.ts';
import type { OriginName } from './cached-name.ts';
import { tokenIn, tokenUrl } from './token-challenge.ts';

const silenceMs = 20_000;
const connectTimeoutMs = 5_000;
const maxRedirects = 5;
/** The back-off after a 429 without a usable `Retry-After`. */
const usualLimitMs = 60_000;
const longestLimitMs = 6 * 3_600_000;
const awayMs = 10_000;
const tokenLifeMs = 60_000;
const maxTokens = 1_000;
const maxTokenBytes = 1024 * 1024;
const maxClients = 100;
/** The statuses with which a token service rejects the credentials. Other failures say nothing about them. */
const refusals = [400, 401, 403, 404];
const userAgent = `trimast/${programVersion}`;

type Send = (method: string, url: URL, headers: Record<string, string>) => Promise<IncomingMessage>;

const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  '*/*',
].join(', ');

/**
 * A failed request to an upstream registry. `refused` means that the registry or its token service rejected the
 * request, for example with a 404. `limited` (rate limited) and `away` (unavailable) are transient failures, during
 * which the cache serves the registry's earlier responses.
 */
export class OriginError extends Error {
  override readonly name = 'OriginError';
  readonly kind: 'refused' | 'limited' | 'away';
  /**
   * The time after which the registry may be queried again. Set for a rate limit, and for an error repeated during a
   * back-off.
   */
  readonly untilMs: number | undefined;

  constructor(kind: OriginError['kind'], message: string, untilMs?: number, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
    this.untilMs = untilMs;
  }
}

export interface OriginAccess {
  /** `https://HOST`, without a trailing slash. */
  readonly server: string;
  readonly login: DockerLogin | undefined;
  /** PEM certificates trusted in addition to the machine's CAs. */
  readonly ca?: string | undefined;
}

export interface OriginRequest {
  readonly method?: 'GET' | 'HEAD';
  readonly what: 'manifests' | 'blobs';
  /** A tag or a digest. */
  readonly reference: string;
  /** The offset of the first byte to fetch. */
  readonly offset?: number;
  readonly signal?: AbortSignal;
}

export class Origins {
  readonly #clock: Clock;
  /** One client per additional CA bundle. */
  readonly #clients = new Map<string | undefined, OutgoingClient>();
  readonly #tokens: ExpiringCache<string>;
  /** The errors of the registries and repositories that are in back-off. */
  readonly #resting: ExpiringCache<OriginError>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#tokens = new ExpiringCache(maxTokens, clock);
    this.#resting = new ExpiringCache(maxTokens, clock);
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  /**
   * Returns a successful response. With an offset, its body is the rest of the blob (206), or the whole blob if the
   * server ignores ranges.
   *
   * @throws OriginError
   */
  async ask(name: OriginName, access: OriginAccess, request: OriginRequest): Promise<IncomingMessage> {
    const repository = `${name.registry}/${name.path}`;
    const resting = this.#resting.get(name.registry) ?? this.#resting.get(repository);
    if (resting) throw resting;
    let hasAnswered = false;
    const send: Send = async (method, url, headers) => {
      const all = { ...headers, 'user-agent': userAgent };
      const answer = await this.#clientFor(access).send({
        method,
        url,
        headers: all,
        signal: request.signal,
        silenceMs,
      });
      hasAnswered = true;
      return answer;
    };
    try {
      return await this.#ask(name, access, request, send);
    } catch (error) {
      if (request.signal?.aborted) throw error;
      const known =
        error instanceof OriginError
          ? error
          : new OriginError('away', `the request to ${name.registry} failed: ${(error as Error).message}`, undefined, {
              cause: error,
            });
      if (known.kind === 'refused') throw known;
      const nowMs = this.#clock.nowMs();
      const untilMs = known.untilMs ?? nowMs + awayMs;
      // A registry that responds at all may be failing for only one repository.
      const scope = known.kind === 'away' && hasAnswered ? repository : name.registry;
      this.#resting.set(scope, new OriginError(known.kind, known.message, untilMs), untilMs - nowMs);
      throw known;
    }
  }

  #clientFor({ ca }: OriginAccess): OutgoingClient {
    const client = this.#clients.get(ca) ?? new OutgoingClient({ connectTimeoutMs, extraCa: ca });
    this.#clients.set(ca, client);
    evictOldest(this.#clients, maxClients);
    return client;
  }

  /**
   * Follows redirects. Each host gets its own token, and the credentials are used only for the challenges of the
   * registry itself.
   */
  async #ask(name: OriginName, access: OriginAccess, request: OriginRequest, send: Send): Promise<IncomingMessage> {
    const { method = 'GET', what, reference, offset = 0 } = request;
    const headers = {
      accept: what === 'manifests' ? manifestTypes : '*/*',
      ...(offset > 0 && { range: `bytes=${offset}-` }),
    };
    let url = new URL(`${access.server}/v2/${name.path}/${what}/${reference}`);
    const { origin } = url;
    for (let count = 0; ; count++) {
      const login = url.origin === origin ? access.login : undefined;
      const path = /^\/v2\/(.+)\/(?:manifests|blobs)\/[^/]+$/.exec(url.pathname)?.[1] ?? name.path;
      const key = `${url.origin} ${path} ${login?.username}`;
      const sendWith = (authorization: string | undefined) =>
        send(method, url, { ...headers, ...(authorization && { authorization }) });
      let answer = await sendWith(this.#tokens.get(key));
      if (answer.statusCode === 401) {
        answer.resume();
        const authorization = await this.#authorize(answer, login, path, send);
        if (authorization) {
          this.#tokens.set(key, authorization, tokenLifeMs);
          answer = await sendWith(authorization);
        }
      }
      const { statusCode = 0, headers: told } = answer;
      if (statusCode === 200 || (offset > 0 && statusCode === 206)) return answer;
      if (statusCode < 301 || statusCode > 308 || told.location === undefined || count === maxRedirects)
        throw await this.#refusal(name, answer, `${what}/${reference}`);
      answer.resume();
      url = new URL(told.location, url);
    }
  }

  /** Returns the Authorization header that satisfies the challenge, or undefined if there is none to offer. */
  async #authorize(
    { headers }: IncomingMessage,
    login: DockerLogin | undefined,
    path: string,
    send: Send,
  ): Promise<string | undefined> {
    const challenge = headers['www-authenticate'] ?? '';
    const basic = login && `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}`;
    const url = tokenUrl(challenge, path);
    if (!url) return /(?:^|,)\s*basic\b/i.test(challenge) ? basic : undefined;
    const answer = await send('GET', url, basic ? { authorization: basic } : {});
    const text = (await bodyOf(answer, maxTokenBytes)).toString();
    const { statusCode = 0 } = answer;
    if (statusCode === 429) throw this.#limit(url.host, answer);
    if (refusals.includes(statusCode))
      throw new OriginError(
        'refused',
        `${url.host} rejects the image cache's credentials, or denies access to this repository (status ${statusCode})`,
      );
    const token = statusCode === 200 ? tokenIn(text) : undefined;
    if (token === undefined)
      throw new OriginError('away', `the token service ${url.host} returned status ${statusCode} and no token`);
    return `Bearer ${token}`;
  }

  async #refusal({ registry, path }: OriginName, answer: IncomingMessage, what: string): Promise<OriginError> {
    answer.resume();
    const { statusCode = 0 } = answer;
    if (statusCode === 429) return this.#limit(registry, answer);
    if (statusCode >= 500 || statusCode === 408)
      return new OriginError('away', `${registry} returned status ${statusCode}`);
    return new OriginError('refused', `${registry} returned status ${statusCode} for ${path}/${what}`);
  }

  /** Builds the error for a 429. `Retry-After` holds seconds or a date. */
  #limit(registry: string, { headers }: IncomingMessage): OriginError {
    const nowMs = this.#clock.nowMs();
    const after = headers['retry-after'] ?? '';
    const toldMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - nowMs;
    const untilMs = nowMs + Math.min(longestLimitMs, toldMs > 0 ? toldMs : usualLimitMs);
    const time = new Date(untilMs).toISOString();
    return new OriginError(
      'limited',
      `${registry} is rate limiting requests (429); no more requests are sent until ${time}`,
      untilMs,
    );
  }
}
