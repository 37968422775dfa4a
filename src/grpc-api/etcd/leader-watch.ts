/**
 * Implements the header `hasleader: true` (etcd's `WithRequireLeader`). Calls with it are rejected while there is no
 * leader, and their watch and keep-alive streams end after `leaderlessLimitMs` without one. Clients thus leave a
 * partitioned member.
 */
import type { Call, Method } from '../../lib/lean-grpc/index.ts';
import type { Proposer } from '../../raft/types.ts';
import { etcdError } from './errors.ts';
import { leaderlessLimitMs } from './limits.ts';

export type LeaderSource = Pick<Proposer<unknown>, 'leadership' | 'onLeadership'>;

/** Wraps the methods, so that a call that requires a leader is rejected while there is no leader. */
export function requiringLeader(source: LeaderSource, methods: readonly [string, Method][]): Map<string, Method> {
  const { status, message } = etcdError('noLeader');
  const refuses = (call: Call): boolean => {
    if (source.leadership().leaderId !== undefined || !wantsLeader(call)) return false;
    call.fail(status, message);
    return true;
  };
  const guardedMethod = (method: Method): Method => {
    return method.kind === 'stream'
      ? { kind: method.kind, handle: (call) => (refuses(call) ? undefined : method.handle(call)) }
      : { kind: method.kind, handle: (request, call) => (refuses(call) ? undefined : method.handle(request, call)) };
  };
  return new Map(methods.map(([path, method]) => [path, guardedMethod(method)]));
}

function wantsLeader(call: Call): boolean {
  return call.header('hasleader') === 'true';
}

interface Guard {
  readonly calls: Set<Call>;
  /** The size of `calls` at which ended calls are removed. */
  sweepAt: number;
}

const guards = new WeakMap<LeaderSource, Guard>();
const minSweep = 64;

/** If the client requires a leader, ends this stream once there has been no leader for `leaderlessLimitMs`. */
export function requireLeader(call: Call, source: LeaderSource): void {
  if (!wantsLeader(call)) return;
  let guarded = guards.get(source);
  if (!guarded) {
    guarded = { calls: new Set(), sweepAt: minSweep };
    guards.set(source, guarded);
    guard(source, guarded.calls);
  }
  const { calls } = guarded;
  calls.add(call);
  if (calls.size < guarded.sweepAt) return;
  for (const one of calls) if (one.ended) calls.delete(one);
  guarded.sweepAt = Math.max(minSweep, 2 * calls.size);
}

/** For tests: the number of tracked calls. */
export function guardedCalls(source: LeaderSource): number {
  return guards.get(source)?.calls.size ?? 0;
}

function guard(source: LeaderSource, calls: Set<Call>): void {
  let timer: NodeJS.Timeout | undefined;
  const end = (): void => {
    for (const call of calls) call.fail(etcdError('noLeader').status, etcdError('noLeader').message);
    calls.clear();
  };
  const look = (): void => {
    clearTimeout(timer);
    timer = undefined;
    if (source.leadership().leaderId === undefined) timer = setTimeout(end, leaderlessLimitMs).unref();
  };
  source.onLeadership(look);
  look();
}
