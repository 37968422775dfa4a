/**
 * Service account tokens for projected volumes. A token is requested when a pod first needs it, and renewed after most
 * of its lifetime, with one timer for all. A token that a previous agent process wrote is reused from disk, so pods can
 * restart while no master responds.
 */
import type { ServiceAccountTokenProjection } from '../../api/generated/types/core-v1.ts';
import { type Clock, isFromFuture } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { WantedPod } from '../pod/types.ts';

export interface TokenAsk {
  readonly namespace: string;
  readonly serviceAccount: string;
  readonly podName: string;
  readonly podUid: string;
  readonly audience: string;
  readonly expirationSeconds: number;
}

export interface Token {
  readonly token: string;
  readonly expiresAtMs: number;
}

export interface PodTokensOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** @throws Error when no master issues the token */
  readonly issue: (ask: TokenAsk) => Promise<Token>;
  /** Returns the current content of a file in the volume. */
  readonly written: (podUid: string, volume: string, path: string) => Promise<string | undefined>;
  /** Called when some of the pod's tokens are due for renewal. */
  readonly onDue: (podUid: string) => void;
}

/** Returns the token for one `serviceAccountToken` source of the pod's volumes. */
export type TokenLookup = (source: ServiceAccountTokenProjection) => string | undefined;

interface Held extends Token {
  readonly refreshAtMs: number;
  /** The issue time by this node's clock or the master's, whichever is later. */
  readonly issuedMs: number;
  /** The monotonic time of the last request. Absent for a token from the disk until its first renewal attempt. */
  readonly requestedMs?: number;
}

const defaultSeconds = 3_600;
/** A token is renewed after this fraction of its lifetime, as in kubelet, and after a day at the latest. */
const refreshShare = 0.8;
const maxAgeMs = 24 * 3_600_000;
/** The delay before another renewal attempt, for example after a failure to renew a token that is still valid. */
const retryMs = 30_000;
/** The longest timer delay, so that a correction of the clock is noticed within this time. */
const maxTimerMs = 60_000;

export class PodTokens {
  readonly #options: PodTokensOptions;
  readonly #held = new Map<string, Map<string, Held>>();
  #cancelTimer: (() => void) | undefined;

  constructor(options: PodTokensOptions) {
    this.#options = options;
  }

  /**
   * Returns all tokens that the pod's volumes need, renewing those that are due. @throws Error when one cannot be
   * obtained
   */
  async forPod(pod: WantedPod): Promise<TokenLookup> {
    const tokens = this.#held.get(pod.metadata.uid) ?? new Map<string, Held>();
    for (const { volume, source } of sourcesOf(pod)) {
      const key = keyOf(source);
      if (!tokens.has(key)) await this.#takeOver(pod, volume, source, tokens);
      const held = tokens.get(key);
      if (!held || this.#isDue(held)) await this.#renew(pod, source, tokens, held);
    }
    if (tokens.size > 0) this.#held.set(pod.metadata.uid, tokens);
    this.#schedule();
    return (source) => tokens.get(keyOf(source))?.token;
  }

  forget(podUid: string): void {
    this.#held.delete(podUid);
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#held.clear();
  }

  /**
   * Whether the token must be renewed. That includes a token issued in the future, because masters reject it. While the
   * clocks still differ, such a token is replaced at a limited rate.
   */
  #isDue({ refreshAtMs, issuedMs, requestedMs = Number.NEGATIVE_INFINITY }: Held): boolean {
    const { clock } = this.#options;
    if (refreshAtMs <= clock.nowMs()) return true;
    return isFromFuture(issuedMs, clock.nowMs()) && clock.monotonicMs() - requestedMs >= retryMs;
  }

  async #renew(
    { metadata, spec }: WantedPod,
    source: ServiceAccountTokenProjection,
    tokens: Map<string, Held>,
    held: Held | undefined,
  ): Promise<void> {
    const { clock, issue, logger } = this.#options;
    const askedMs = clock.nowMs();
    const requestedMs = clock.monotonicMs();
    try {
      const token = await issue({
        namespace: metadata.namespace,
        serviceAccount: spec.serviceAccountName ?? 'default',
        podName: metadata.name,
        podUid: metadata.uid,
        audience: source.audience ?? '',
        expirationSeconds: source.expirationSeconds ?? defaultSeconds,
      });
      const lifeMs = Math.min(token.expiresAtMs - askedMs, maxAgeMs / refreshShare);
      const issuedMs = Math.max(askedMs, (claimsOf(token.token)?.iat ?? 0) * 1_000);
      // If this node's clock is ahead, every new token looks expired, so renewal is rate-limited.
      const refreshAtMs = askedMs + (lifeMs > 0 ? lifeMs * refreshShare : retryMs);
      tokens.set(keyOf(source), { ...token, issuedMs, requestedMs, refreshAtMs });
    } catch (error) {
      if (!held || held.expiresAtMs <= askedMs) throw error;
      logger.warn(
        { err: error, pod: `${metadata.namespace}/${metadata.name}` },
        'cannot renew the service account token; the current token is still valid',
      );
      tokens.set(keyOf(source), { ...held, requestedMs, refreshAtMs: askedMs + retryMs });
    }
  }

  async #takeOver(
    { metadata }: WantedPod,
    volume: string,
    source: ServiceAccountTokenProjection,
    tokens: Map<string, Held>,
  ): Promise<void> {
    const token = await this.#options.written(metadata.uid, volume, source.path);
    const claims = token === undefined ? undefined : claimsOf(token);
    if (token === undefined || !claims?.exp || !claims.iat) return;
    const audiences = [claims.aud ?? []].flat();
    if (source.audience && !audiences.includes(source.audience)) return;
    const askedSeconds = source.expirationSeconds ?? defaultSeconds;
    const issuedMs = claims.iat * 1_000;
    // Caps the expiry at the requested lifetime, even if the API issued a token that lasts longer.
    const expiresAtMs = Math.min(claims.exp * 1_000, issuedMs + askedSeconds * 1_000);
    if (expiresAtMs <= this.#options.clock.nowMs()) return;
    tokens.set(keyOf(source), {
      token,
      expiresAtMs,
      issuedMs,
      refreshAtMs: issuedMs + (expiresAtMs - issuedMs) * refreshShare,
    });
  }

  #schedule(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    let next = Number.POSITIVE_INFINITY;
    for (const tokens of this.#held.values())
      for (const { refreshAtMs } of tokens.values()) next = Math.min(next, refreshAtMs);
    if (next === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.min(Math.max(next - this.#options.clock.nowMs(), 0), maxTimerMs);
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => this.#due());
  }

  #due(): void {
    const due = [...this.#held].filter(([, tokens]) => [...tokens.values()].some((held) => this.#isDue(held)));
    for (const [podUid] of due) this.#options.onDue(podUid);
    if (due.length === 0) this.#schedule();
    // Pods with due tokens reschedule the timer when they renew. This fallback keeps the timer running for the other
    // pods if one pod never renews.
    else this.#cancelTimer = this.#options.clock.setTimer(retryMs, () => this.#schedule());
  }
}

function sourcesOf({ spec }: WantedPod) {
  return (spec.volumes ?? []).flatMap(({ name, projected }) =>
    (projected?.sources ?? []).flatMap(({ serviceAccountToken: source }) => (source ? [{ volume: name, source }] : [])),
  );
}

function keyOf({ audience, expirationSeconds }: ServiceAccountTokenProjection): string {
  return `${expirationSeconds ?? defaultSeconds} ${audience ?? ''}`;
}

function claimsOf(token: string): { exp?: number; iat?: number; aud?: string | string[] } | undefined {
  try {
    return JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
  } catch {
    return undefined;
  }
}
