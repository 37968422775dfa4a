/**
 * Kubernetes' "EventRateLimit": token buckets for creates and updates of Events, which protect the store from a flood
 * of them.
 */
import { createHash } from 'node:crypto';
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import type { EventRateLimit } from './config.ts';
import { objectOf } from './scope.ts';
import type { AdmissionPlugin, AdmissionRequest } from './types.ts';

const defaultCacheSize = 4_096;
const retryAfterSeconds = 1;

/** The fields of both Event APIs that identify the reporter and the object. */
interface EventOrigin {
  readonly source?: object;
  readonly deprecatedSource?: object;
  readonly involvedObject?: Readonly<Record<string, string>>;
  readonly regarding?: Readonly<Record<string, string>>;
}

export function eventRateLimit(limits: readonly EventRateLimit[], clock: Pick<Clock, 'nowMs'>): AdmissionPlugin {
  const limiters = limits.map((limit) => ({ type: limit.type, take: buckets(limit) }));
  return {
    name: 'EventRateLimit',
    handles: ({ definition: { group, resource }, operation }) =>
      resource === 'events' && ['', 'events.k8s.io'].includes(group) && ['CREATE', 'UPDATE'].includes(operation),
    validate(request) {
      if (request.dryRun) return;
      // Stops at the first limit that rejects, so that a flood in one namespace does not use up the tokens of later
      // limits.
      for (const { type, take } of limiters) {
        const key = keyOf(type, request);
        if (!take(key, clock.nowMs()))
          throw new ApiError('TooManyRequests', `limit reached on type ${type} for key ${key}`, { retryAfterSeconds });
      }
    },
  };
}

/**
 * Returns a function that takes one token from a key's bucket and returns false if the bucket has none. The least
 * recently used buckets are evicted.
 */
function buckets({
  qps,
  burst,
  cacheSize = defaultCacheSize,
}: EventRateLimit): (key: string, nowMs: number) => boolean {
  const known = new Map<string, { readonly tokens: number; readonly atMs: number }>();
  return (key, nowMs) => {
    const last = known.get(key);
    const tokens = last ? Math.min(burst, last.tokens + (Math.max(0, nowMs - last.atMs) * qps) / 1_000) : burst;
    known.delete(key);
    known.set(key, { tokens: tokens >= 1 ? tokens - 1 : tokens, atMs: nowMs });
    if (known.size > cacheSize) known.delete(known.keys().next().value!);
    return tokens >= 1;
  };
}

function keyOf(type: EventRateLimit['type'], request: AdmissionRequest): string {
  if (type === 'Server') return 'server';
  if (type === 'Namespace') return request.namespace ?? '';
  if (type === 'User') return request.user.name;
  const event = objectOf<EventOrigin>(request);
  const { kind, namespace, name, uid } = event.involvedObject ?? event.regarding ?? {};
  // The key is hashed because the client controls these strings and their length.
  const origin = JSON.stringify([event.source ?? event.deprecatedSource, kind, namespace, name, uid]);
  return createHash('sha256').update(origin).digest('hex').slice(0, 16);
}
