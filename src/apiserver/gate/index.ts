/**
 * What every entrance of a master shares: revocation, access rules, per-user limits and the audit log. An entrance
 * finds out who calls, in the way of its protocol, and then passes this gate.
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

/** A revoked caller's connections stay this long, so that the answer to its own removal still reaches it. */
export const closeAfterMs = 500;
/** Calls in progress that are not API requests. A node has a few streams, and a call for each pod that starts. */
const defaultCallLimits = { total: 100_000, perUser: 2_000 };

export interface GateOptions {
  /** Absent: nobody is revoked. */
  readonly revocations?: Revocations | undefined;
  /** Absent: nothing is audited. */
  readonly auditor?: Auditor | undefined;
  /** Absent: nothing waits for its turn. */
  readonly fairness?: Fairness | undefined;
  /** Absent: watches are always served. */
  readonly serving?: Serving | undefined;
  readonly watches?: WatchSeats | undefined;
  readonly calls?: WatchSeats | undefined;
  readonly clock?: Pick<Clock, 'nowMs'> | undefined;
}

export interface Call {
  readonly user: UserInfo;
  readonly info: RequestInfo;
  /** IP address. Absent: inside this master. */
  readonly source?: string | undefined;
  readonly userAgent?: string | undefined;
}

/** Ends a call that has passed, with an HTTP status code or with what it threw. Only the first end counts. */
export type EndCall = (outcome: number | Error) => void;

export class Gate {
  readonly revocations: Revocations | undefined;
  readonly auditor: Auditor | undefined;
  readonly fairness: Fairness | undefined;
  readonly serving: Serving | undefined;
  /** Shared by all entrances, so that a user's limit holds for their sum. */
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

  /** `connection` is closed if the user is revoked, now or later. @throws ApiError Unauthorized if revoked or expired */
  admit({ credential }: UserInfo, connection?: Connection): void {
    if (!credential) return;
    if (connection) this.#connections.add(connection, credential);
    const problem = this.revocations?.problem(credential);
    if (problem !== undefined) {
      // A client shows a new certificate only on a new connection.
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

  /** To be called when revocations or the masters have changed. */
  closeRevokedConnections(): void {
    this.#closing ??= setTimeout(() => {
      this.#closing = undefined;
      this.#connections.closeWhere((credential) => this.revocations?.problem(credential) !== undefined);
    }, closeAfterMs).unref();
  }

  /** For a route that is not an API resource. A refusal is audited too. @throws ApiError */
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

  /** Undefined: the audit log does not want this call. */
  audit({ user, info, source, userAgent }: Call): AuditTrail | undefined {
    return this.auditor?.begin({
      auditId: randomUUID(),
      info,
      requestUri: info.path,
      caller: user,
      impersonated: undefined,
      // A socket for both families says `::ffff:10.0.0.1`.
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
