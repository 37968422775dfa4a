/**
 * The checks that all of a master's listeners share: revocation, access rules, per-user limits and auditing. Each
 * listener authenticates the caller with its own protocol, and then passes the call through this gate.
 */
import { randomUUID } from 'node:crypto';
import { ApiError } from '../../api/status.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import type { Auditor, AuditTrail } from '../audit/index.ts';
import { type Revocations, RevokedError } from '../authentication/revocations.ts';
import type { Fairness } from '../fairness/index.ts';
import type { RequestInfo } from '../http/request-info.ts';
import { WatchSeats } from '../http/watch-seats.ts';
import type { UserInfo } from '../types.ts';
import { type Connection, OpenConnections } from './open-connections.ts';
import { type AccessRule, requireRule } from './rules.ts';

/** A revoked caller's connections stay open this long, so that it still receives the response to its own removal. */
export const closeAfterMs = 500;
/**
 * The limits on concurrent calls that are not API requests. A node has a few streams, and one call per starting pod.
 */
const defaultCallLimits = { total: 100_000, perUser: 2_000 };

export interface GateOptions {
  /** If absent, revocation is not checked. */
  readonly revocations?: Revocations | undefined;
  /** If absent, nothing is audited. */
  readonly auditor?: Auditor | undefined;
  /** If absent, requests are never queued. */
  readonly fairness?: Fairness | undefined;
  /** If absent, watches are served even while the replica may be stale. */
  readonly serving?: Serving | undefined;
  readonly watches?: WatchSeats | undefined;
  readonly calls?: WatchSeats | undefined;
  readonly clock?: Pick<Clock, 'nowMs'> | undefined;
}

export interface Call {
  readonly user: UserInfo;
  readonly info: RequestInfo;
  /** The caller's IP address. Absent for in-process callers. */
  readonly source?: string | undefined;
  readonly userAgent?: string | undefined;
}

/**
 * Ends an admitted call with an HTTP status code or the error that it threw. Only the first invocation has an effect.
 */
export type EndCall = (outcome: number | Error) => void;

export class Gate {
  readonly revocations: Revocations | undefined;
  readonly auditor: Auditor | undefined;
  readonly fairness: Fairness | undefined;
  readonly serving: Serving | undefined;
  /** Counts the open watches of all listeners together, so that a user's limit applies to the total. */
  readonly watches: WatchSeats;
  readonly #calls: WatchSeats;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #connections = new OpenConnections();
  #closing: NodeJS.Timeout | undefined;

  constructor({ revocations, auditor, fairness, serving, watches, calls, clock }: GateOptions = {}) {
    this.revocations = revocations;
    this.auditor = auditor;
    this.fairness = fairness;
    this.serving = serving;
    this.watches = watches ?? new WatchSeats();
    this.#calls = calls ?? new WatchSeats(defaultCallLimits, 'calls');
    this.#clock = clock ?? systemClock;
  }

  /**
   * Checks that the user's credential is still valid. `connection` is closed if the credential is revoked, now or
   * later.
   *
   * @throws ApiError Unauthorized if the credential is revoked or expired
   */
  admit({ credential }: UserInfo, connection?: Connection): void {
    if (!credential) return;
    if (connection) this.#connections.add(connection, credential);
    const problem = this.revocations?.problem(credential);
    if (problem !== undefined) {
      // Closes the connection, because a client can present a new certificate only on a new one.
      if (connection) this.closeRevokedConnections();
      throw new RevokedError(problem);
    }
    const { holder, expiresMs } = credential;
    if (expiresMs !== undefined && expiresMs < this.#clock.nowMs())
      throw new ApiError(
        'Unauthorized',
        `the certificate of "${holder}" expired at ${new Date(expiresMs).toISOString()}`,
      );
  }

  /**
   * Closes the connections of revoked callers after `closeAfterMs`. Call it when the revocations or the set of masters
   * have changed.
   */
  closeRevokedConnections(): void {
    this.#closing ??= setTimeout(() => {
      this.#closing = undefined;
      this.#connections.closeWhere((credential) => this.revocations?.problem(credential) !== undefined);
    }, closeAfterMs).unref();
  }

  /**
   * Admits a call to a route that is not an API resource. Rejections are audited too.
   *
   * @throws ApiError
   */
  enter(call: Call, rule: AccessRule | undefined, connection?: Connection): EndCall {
    const trail = this.audit(call);
    let release: (() => void) | undefined;
    try {
      this.admit(call.user, connection);
      requireRule(call.user, rule, call.info.path);
      release = this.#calls.take(call.user);
    } catch (error) {
      endTrail(trail, error as Error);
      throw error;
    }
    return (outcome) => {
      if (!release) return;
      release();
      release = undefined;
      endTrail(trail, outcome);
    };
  }

  /** Returns undefined if the call is not audited. */
  audit({ user, info, source, userAgent }: Call): AuditTrail | undefined {
    return this.auditor?.begin({
      auditId: randomUUID(),
      info,
      requestUri: info.path,
      caller: user,
      impersonated: undefined,
      // A dual-stack socket reports an IPv4 address as `::ffff:10.0.0.1`.
      sourceIps: source ? [source.replace(/^::ffff:/, '')] : [],
      userAgent,
    });
  }
}

export function endTrail(trail: AuditTrail | undefined, outcome: number | Error): void {
  if (!trail) return;
  if (typeof outcome === 'number') {
    trail.end(outcome);
    return;
  }
  const error = outcome instanceof ApiError ? outcome : new ApiError('InternalError', outcome.message);
  trail.responseBody(error.code, jsonBody(error.toStatus()));
  trail.end(error.code);
}

export function jsonBody(value: unknown): { readonly bytes: Buffer; readonly contentType: string } {
  return { bytes: Buffer.from(JSON.stringify(value) ?? ''), contentType: 'application/json' };
}
