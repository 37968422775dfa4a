/**
 * Authenticates and authorizes bearer tokens through the masters, with a TokenReview and a SubjectAccessReview. Results
 * are cached as in kubelet, so frequent scrapes add little load on the masters.
 */
import { createHash } from 'node:crypto';
import type { TokenReview, UserInfo } from '../../api/generated/types/authentication-v1.ts';
import type { SubjectAccessReview } from '../../api/generated/types/authorization-v1.ts';
import { ApiError } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import type { NodeAccess } from './node-access.ts';

const tokenLifeMs = 120_000;
const allowedLifeMs = 300_000;
const deniedLifeMs = 30_000;
const maxKept = 4_096;
/** Limits concurrent reviews, so that made-up tokens cannot overload the masters. */
const reviewsAtOnce = 10;

const tokenReviews: GroupVersionResource = { group: 'authentication.k8s.io', version: 'v1', resource: 'tokenreviews' };
const accessReviews: GroupVersionResource = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
};

/** Sends a review to a master and resolves with the result. @throws Error when no master responds */
export type AskMasters = <T extends TypedObject>(resource: GroupVersionResource, review: T) => Promise<T>;

export class TokenCallers {
  readonly #nodeName: string;
  readonly #ask: AskMasters;
  readonly #clock: Clock;
  #users: ExpiringCache<UserInfo | null>;
  readonly #decisions: ExpiringCache<boolean>;
  readonly #turns = new Semaphore(reviewsAtOnce);

  constructor(nodeName: string, ask: AskMasters, clock: Clock) {
    this.#nodeName = nodeName;
    this.#ask = ask;
    this.#clock = clock;
    this.#users = new ExpiringCache(maxKept, clock);
    this.#decisions = new ExpiringCache(maxKept, clock);
  }

  /** Returns the token's user. @throws ApiError `Unauthorized`, or `ServiceUnavailable` when no master is reachable */
  async identify(token: string): Promise<UserInfo> {
    const user = await this.#userOf(token);
    if (!user) throw new ApiError('Unauthorized', 'Unauthorized');
    return user;
  }

  /** @throws ApiError `Forbidden`, or `ServiceUnavailable` when no master is reachable */
  async authorize(user: UserInfo, access: NodeAccess | undefined): Promise<void> {
    if (!access)
      throw new ApiError(
        'Forbidden',
        `user "${user.username}" may not make this request to a node: it requires a client certificate, not a bearer token`,
      );
    for (const subresource of access.subresources) {
      if (await this.#mayDo(user, access.verb, subresource)) return;
    }
    const [first = ''] = access.subresources;
    throw new ApiError(
      'Forbidden',
      `user "${user.username}" may not ${access.verb} nodes/${first} of node "${this.#nodeName}"`,
    );
  }

  /** Clears the cache of users, so that every token is reviewed again. */
  forgetUsers(): void {
    this.#users = new ExpiringCache(maxKept, this.#clock);
  }

  async #userOf(token: string): Promise<UserInfo | undefined> {
    // The cache key is a hash, so that the cache holds no tokens.
    const key = createHash('sha256').update(token).digest('base64');
    // A review that began before `forgetUsers` must not fill the new cache.
    const users = this.#users;
    const kept = users.get(key);
    if (kept !== undefined) return kept ?? undefined;
    const { status } = await this.#review<TypedObject & TokenReview>(tokenReviews, {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      metadata: {},
      spec: { token },
    });
    const user = status?.authenticated && status.user?.username ? status.user : undefined;
    users.set(key, user ?? null, user ? tokenLifeMs : deniedLifeMs);
    return user;
  }

  async #mayDo({ username = '', uid, groups, extra }: UserInfo, verb: string, subresource: string): Promise<boolean> {
    const resourceAttributes = { verb, version: 'v1', resource: 'nodes', subresource, name: this.#nodeName };
    const spec = { user: username, uid, groups, extra, resourceAttributes };
    const key = JSON.stringify(spec);
    const kept = this.#decisions.get(key);
    if (kept !== undefined) return kept;
    const { status } = await this.#review<TypedObject & SubjectAccessReview>(accessReviews, {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      metadata: {},
      spec,
    });
    const allowed = status?.allowed === true;
    this.#decisions.set(key, allowed, allowed ? allowedLifeMs : deniedLifeMs);
    return allowed;
  }

  async #review<T extends TypedObject>(resource: GroupVersionResource, review: T): Promise<T> {
    try {
      return await this.#turns.run(() => this.#ask(resource, review));
    } catch (cause) {
      const reason = (cause as Error).message;
      throw new ApiError('ServiceUnavailable', `cannot authorize the request through a master: ${reason}`, undefined, {
        cause,
      });
    }
  }
}
