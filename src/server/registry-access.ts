/**
 * Authentication and authorization for the image registry. It accepts a client certificate, an API token, or a token
 * that the registry issued. A token may also be the password of any user name, as `docker login` sends it. Permissions
 * are those on `images.registry.trimast.io` in the namespace. A namespace's service accounts may always pull from it.
 */
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { registryResources } from '../api/image-registry/types.ts';
import { ApiError } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { TokenError } from '../apiserver/authentication/service-account-tokens.ts';
import type { Seal } from '../apiserver/dashboard/seal.ts';
import { certificateOf } from '../apiserver/http/caller-certificate.ts';
import { admitRegistryCaller } from '../apiserver/http/registry-callers.ts';
import type { ResourceApi } from '../apiserver/resource-api.ts';
import type { UserInfo } from '../apiserver/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import { type RegistryAccess, type RegistryActor, RegistryError, type RegistryVerb } from '../registry/index.ts';
import { accountOf, pullPasswordsOf, type WritingApi, writerFor } from './registry-actor.ts';

/** The audience of tokens that are valid only for the registry. API tokens are accepted too. */
export const registryAudience = 'registry.trimast.io';

/** The longest lifetime of a registry token that is issued in exchange for an API token. */
const shortLifeMs = 1_800_000;

interface KnownUser extends UserInfo {
  /** The latest expiry time for a token issued to this user. */
  readonly endsMs?: number;
}

/** The content of a token that the registry issues. */
interface Sealed {
  readonly user: UserInfo;
  readonly endsMs: number;
  /**
   * The API token for which this token was issued, if any. It is authenticated again on each use, so this token cannot
   * outlive it.
   */
  readonly bearer?: string | undefined;
}

/** The dependencies that the registry needs to act on behalf of a user. */
interface Acting {
  readonly api: WritingApi;
  readonly client: ApiClient;
}

export class ClusterRegistryAccess implements RegistryAccess<KnownUser> {
  readonly #api: Pick<ResourceApi, 'authenticator' | 'authorizer'>;
  readonly #seal: Seal;
  readonly #clock: Clock;
  readonly #acting: Acting | undefined;
  /** Each user's API token. It is kept outside the user object, which webhooks can see. */
  readonly #bearers = new WeakMap<KnownUser, string>();
  /** Caches certificate users, keyed by the connection's user object. */
  readonly #certified = new WeakMap<UserInfo, KnownUser>();

  constructor(api: Pick<ResourceApi, 'authenticator' | 'authorizer'>, seal: Seal, clock: Clock, acting?: Acting) {
    this.#api = api;
    this.#seal = seal;
    this.#clock = clock;
    this.#acting = acting;
  }

  async identify(request: IncomingMessage): Promise<KnownUser | undefined> {
    const token = tokenIn(request.headers.authorization);
    const user = token === undefined ? this.#ofCertificate(request) : await this.#ofToken(token);
    try {
      if (user) admitRegistryCaller(request, user);
    } catch (cause) {
      if (!(cause instanceof ApiError)) throw cause;
      throw new RegistryError('UNAUTHORIZED', cause.message, { cause });
    }
    return user;
  }

  async may(user: KnownUser, verb: RegistryVerb, namespace: string, repository?: string): Promise<boolean> {
    if (verb === 'get' && user.groups.includes(`system:serviceaccounts:${namespace}`)) return true;
    const resource = registryResources.images;
    return this.#isAllowed({ user, verb, resource, namespace, name: repository, path: '' });
  }

  mayCreateNamespace(user: KnownUser, name: string): Promise<boolean> {
    return this.#isAllowed({ user, verb: 'create', resource: resources.namespaces, name, path: '' });
  }

  issueToken(known: KnownUser, lifeSeconds: number): string {
    const { endsMs = Number.POSITIVE_INFINITY, ...user } = known;
    const nowMs = this.#clock.nowMs();
    const sealed: Sealed = {
      user,
      endsMs: Math.min(endsMs, nowMs + lifeSeconds * 1_000),
      bearer: this.#bearers.get(known),
    };
    return this.#seal.close('registry', sealed);
  }

  actorFor({ endsMs: _, ...user }: KnownUser): RegistryActor | undefined {
    if (!this.#acting) return undefined;
    const { api, client } = this.#acting;
    return {
      writer: writerFor(api, user),
      maySee: ({ metadata }) =>
        this.#isAllowed({ user, verb: 'list', resource: resources.pods, namespace: metadata?.namespace, path: '' }),
      podMayPull: async (pod, { namespace, name }) => {
        if (await this.may(accountOf(pod), 'get', namespace, name)) return true;
        for (const password of await pullPasswordsOf(client, pod)) {
          const login = await this.#ofToken(password).catch((error: unknown) => {
            if (!(error instanceof RegistryError)) throw error;
          });
          if (login && (await this.may(login, 'get', namespace, name))) return true;
        }
        return false;
      },
    };
  }

  async #isAllowed(attributes: Parameters<ResourceApi['authorizer']['authorize']>[0]): Promise<boolean> {
    return (await this.#api.authorizer.authorize(attributes)).allowed;
  }

  #ofCertificate(request: IncomingMessage): KnownUser | undefined {
    const user = certificateOf(request);
    if (!user) return undefined;
    const known = this.#certified.get(user) ?? {
      ...user,
      endsMs: Date.parse((request.socket as TLSSocket).getPeerCertificate().valid_to),
    };
    this.#certified.set(user, known);
    return known;
  }

  async #ofToken(token: string): Promise<KnownUser> {
    const sealed = this.#seal.open('registry', token) as Sealed | undefined;
    if (!sealed) return this.#ofCluster(token);
    const { user, endsMs, bearer } = sealed;
    if (endsMs <= this.#clock.nowMs()) throw new RegistryError('UNAUTHORIZED', 'this token has expired: sign in again');
    return bearer === undefined ? { ...user, endsMs } : this.#ofCluster(bearer, endsMs);
  }

  async #ofCluster(token: string, endsMs = this.#clock.nowMs() + shortLifeMs): Promise<KnownUser> {
    const { authenticator } = this.#api;
    try {
      const { user } = await authenticator.authenticateToken(token).catch((error: unknown) => {
        if (error instanceof TokenError) return authenticator.authenticateToken(token, [registryAudience]);
        throw error;
      });
      const known = { ...user, endsMs };
      this.#bearers.set(known, token);
      return known;
    } catch (cause) {
      if (!(cause instanceof TokenError)) throw cause;
      throw new RegistryError('UNAUTHORIZED', `this token is not accepted: ${cause.message}`, { cause });
    }
  }
}

function tokenIn(authorization: string | undefined): string | undefined {
  const [scheme = '', value = ''] = (authorization ?? '').trim().split(/\s+/, 2);
  if (value === '') return undefined;
  if (scheme.toLowerCase() === 'bearer') return value;
  if (scheme.toLowerCase() !== 'basic') return undefined;
  const pair = Buffer.from(value, 'base64').toString();
  return pair.slice(pair.indexOf(':') + 1);
}
