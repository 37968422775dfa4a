/** Authorizes `/metrics` requests. The API server must authenticate the token and allow its user to GET that path. */
import { createHash } from 'node:crypto';
import type { TokenReview } from '../../api/generated/types/authentication-v1.ts';
import type { SubjectAccessReview } from '../../api/generated/types/authorization-v1.ts';
import type { ApiClient } from '../../client/types.ts';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import { systemClock } from '../../lib/clock.ts';

const tokenReviews = { group: 'authentication.k8s.io', version: 'v1', resource: 'tokenreviews' } as const;
const accessReviews = { group: 'authorization.k8s.io', version: 'v1', resource: 'subjectaccessreviews' } as const;
const keptMs = 10_000;
const maxKept = 100;

/** Returns an HTTP status: 200, 401 or 403. */
export type Judge = (authorization: string | undefined) => Promise<number>;

/** The returned function throws ApiError when a review request fails. */
export function metricsReaders(client: Pick<ApiClient, 'create'>): Judge {
  const known = new ExpiringCache<number>(maxKept, systemClock);
  return async (authorization) => {
    const token = /^Bearer +(\S+)$/i.exec(authorization ?? '')?.[1];
    if (token === undefined) return 401;
    const key = createHash('sha256').update(token).digest('base64');
    const before = known.get(key);
    if (before !== undefined) return before;
    const status = await judge(token);
    known.set(key, status, keptMs);
    return status;
  };

  async function judge(token: string): Promise<number> {
    const review = await client.create<TokenReview>(tokenReviews, {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      spec: { token },
    });
    if (!review.status?.authenticated) return 401;
    const { username: user, uid, groups, extra } = review.status.user ?? {};
    const access = await client.create<SubjectAccessReview>(accessReviews, {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      spec: { user, uid, groups, extra, nonResourceAttributes: { path: '/metrics', verb: 'get' } },
    });
    return access.status?.allowed ? 200 : 403;
  }
}
