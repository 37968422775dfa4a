/**
 * Asks another registry, with an account of it. One that says that it had too many requests (429) is not asked again before the time that it names; one that
 * cannot be reached is left alone for a moment.
 */
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import { OutgoingClient } from '../../lib/outgoing/index.ts';
import type { DockerLogin } from '../docker-config.ts';
import type { OriginName } from './cached-name.ts';

const silenceMs = 20_000;
const connectTimeoutMs = 5_000;
const maxRedirects = 5;
/** Where a 429 names no time. */
const usualLimitMs = 60_000;
const longestLimitMs = 6 * 3_600_000;
const awayMs = 10_000;
const tokenLifeMs = 60_000;
const maxTokens = 1_000;

const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  '*/*',
].join(', ');

/** `limited` and `away` pass: what the registry said before counts meanwhile. */
export class OriginError extends Error {
  override readonly name = 'OriginError';
  readonly kind: 'refused' | 'limited' | 'away';
  /** When it may be asked again. */
  readonly untilMs: number | undefined;

  constructor(kind: OriginError['kind'], message: string, untilMs?: number, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
    this.untilMs = untilMs;
  }
}

export interface OriginAccess {
  /** `https://HOST`, without a slash at the end. */
  readonly server: string;
  readonly login: DockerLogin | undefined;
}

export interface OriginRequest {
  readonly method?: 'GET' | 'HEAD';
  readonly what: 'manifests' | 'blobs';
  /** A tag or a digest. */
  readonly reference: string;
  /** The first byte that is wanted. */
  readonly offset?: number;
  readonly signal?: AbortSignal;
}

export class Origins {
  readonly #clock: Clock;
  readonly #client = new OutgoingClient({ connectTimeoutMs });
  readonly #tokens: ExpiringCache<string>;
  /** By registry: why it is not asked now. */
  readonly #resting = new Map<string, OriginError & { readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#tokens = new ExpiringCache(maxTokens, clock);
  }

  close(): void {
    this.#client.close();
  }

  /** A successful answer. @throws OriginError */
  async ask(name: OriginName, access: OriginAccess, request: OriginRequest): Promise<IncomingMessage> {
    const resting = this.#resting.get(name.registry);
    const leftMs = (resting?.untilMs ?? 0) - this.#clock.nowMs();
    // More than the longest pause is left only if the clock was set back.
    if (resting && leftMs > 0 && leftMs <= longestLimitMs) throw resting;
    this.#resting.delete(name.registry);
    try {
      return await this.#ask(name, access, request);
    } catch (error) {
      if (request.signal?.aborted) throw error;
      const known =
        error instanceof OriginError
          ? error
          : new OriginError('away', `${name.registry} does not answer: ${(error as Error).message}`, undefined, {
              cause: error,
            });
      if (known.kind === 'refused') throw known;
      const untilMs = known.untilMs ?? this.#clock.nowMs() + awayMs;
      this.#resting.set(name.registry, Object.assign(new OriginError(known.kind, known.message, untilMs), { untilMs }));
      throw known;
    }
  }

  async #ask(name: OriginName, access: OriginAccess, request: OriginRequest): Promise<IncomingMessage> {
    const { method = 'GET', what, reference, offset = 0 } = request;
    const url = new URL(`${access.server}/v2/${name.path}/${what}/${reference}`);
    const headers = {
      accept: what === 'manifests' ? manifestTypes : '*/*',
      ...(offset > 0 && { range: `bytes=${offset}-` }),
    };
    const key = `${access.server} ${name.path} ${access.login?.username}`;
    const known = this.#tokens.get(key);
    const send = (authorization: string | undefined) =>
      this.#follow(url, method, { ...headers, ...(authorization && { authorization }) }, request.signal);
    let answer = await send(known);
    if (answer.statusCode === 401) {
      answer.resume();
      const authorization = await this.#authorize(answer, access, request.signal);
      if (authorization) {
        this.#tokens.set(key, authorization, tokenLifeMs);
        answer = await send(authorization);
      }
    }
    const { statusCode = 0 } = answer;
    if (statusCode === (offset > 0 ? 206 : 200)) return answer;
    throw await this.#refusal(name, answer, `${what}/${reference}`);
  }

  /** Layers often lie elsewhere; credentials are for the registry only. */
  async #follow(
    url: URL,
    method: string,
    headers: Record<string, string>,
    signal: AbortSignal | undefined,
  ): Promise<IncomingMessage> {
    let at = url;
    for (let count = 0; ; count++) {
      const { authorization, ...others } = headers;
      const own = at.origin === url.origin ? headers : others;
      const answer = await this.#client.send({ method, url: at, headers: own, signal, silenceMs });
      const { statusCode = 0, headers: told } = answer;
      if (statusCode < 301 || statusCode > 308 || told.location === undefined || count === maxRedirects) return answer;
      answer.resume();
      at = new URL(told.location, at);
    }
  }

  /** What the registry wants to see, by its challenge. Undefined: there is nothing to show. */
  async #authorize(
    { headers }: IncomingMessage,
    { login }: OriginAccess,
    signal: AbortSignal | undefined,
  ): Promise<string | undefined> {
    const challenge = headers['www-authenticate'] ?? '';
    const basic = login && `Basic ${Buffer.from(`${login.username}:${login.password}`).toString('base64')}`;
    if (/^basic/i.test(challenge)) return basic;
    const fields = Object.fromEntries(
      [...challenge.matchAll(/(\w+)="([^"]*)"/g)].map(([, key, value]) => [key, value]),
    );
    if (!/^bearer/i.test(challenge) || !fields.realm) return undefined;
    const url = new URL(fields.realm);
    for (const field of ['service', 'scope']) if (fields[field]) url.searchParams.set(field, fields[field]);
    const answer = await this.#client.send({
      method: 'GET',
      url,
      headers: basic ? { authorization: basic } : {},
      signal,
      silenceMs,
    });
    const text = (await buffer(answer)).toString();
    if (answer.statusCode === 429) throw this.#limit(url.host, answer);
    if (answer.statusCode !== 200)
      throw new OriginError('refused', `${url.host} does not accept the account of the cache`);
    const { token, access_token } = JSON.parse(text) as { token?: string; access_token?: string };
    return `Bearer ${token ?? access_token}`;
  }

  async #refusal({ registry, path }: OriginName, answer: IncomingMessage, what: string): Promise<OriginError> {
    answer.resume();
    const { statusCode = 0 } = answer;
    if (statusCode === 429) return this.#limit(registry, answer);
    if (statusCode >= 500) return new OriginError('away', `${registry} answers ${statusCode}`);
    return new OriginError('refused', `${registry} answers ${statusCode} for ${path}/${what}`);
  }

  /** `Retry-After`: seconds, or a date. */
  #limit(registry: string, { headers }: IncomingMessage): OriginError {
    const nowMs = this.#clock.nowMs();
    const after = headers['retry-after'] ?? '';
    const toldMs = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - nowMs;
    const untilMs = nowMs + Math.min(longestLimitMs, toldMs > 0 ? toldMs : usualLimitMs);
    const time = new Date(untilMs).toISOString();
    return new OriginError(
      'limited',
      `${registry} has had too many requests (429) and is asked again at ${time}`,
      untilMs,
    );
  }
}
