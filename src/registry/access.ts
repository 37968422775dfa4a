/**
 * Authentication and authorization for the registry. The API server decides, with the same rules as for the rest of the
 * cluster.
 */
import type { IncomingMessage } from 'node:http';
import type { Pod } from '../api/generated/types/core-v1.ts';
import type { CatalogWriter } from './catalog/catalog.ts';
import type { Repository } from './repository.ts';

export interface RegistryUser {
  readonly name: string;
  readonly groups: readonly string[];
  /** When the user's credential expires. Tokens issued to the user expire no later. */
  readonly endsMs?: number;
}

/** The RBAC verbs on `images.registry.trimast.io` for pull, push and delete. */
export type RegistryVerb = 'get' | 'create' | 'delete';

export interface RegistryAccess<User extends RegistryUser = RegistryUser> {
  /**
   * Returns undefined for an anonymous request.
   *
   * @throws RegistryError UNAUTHORIZED for invalid credentials
   */
  identify(request: IncomingMessage): Promise<User | undefined>;
  may(user: User, verb: RegistryVerb, namespace: string, repository?: string): Promise<boolean>;
  /** Whether the user may create the namespace. Checked on a push into a namespace that does not exist. */
  mayCreateNamespace(user: User, namespace: string): Promise<boolean>;
  /** Returns a token for the user that every master accepts. */
  issueToken(user: User, lifeSeconds: number): string;
  /** If absent, the registry writes as the master, and every pod protects the images that it names from deletion. */
  actorFor?(user: User): RegistryActor | undefined;
}

/** The user for whom the registry acts in one request. */
export interface RegistryActor {
  /**
   * The catalog writer for this request. Its writes skip authorization, which has already happened, and pass admission
   * as the user.
   */
  readonly writer: CatalogWriter;
  /** Whether the pod's own credentials allow the pull. Only such a pod protects an image from deletion. */
  podMayPull(pod: Pod, repository: Repository): Promise<boolean>;
  /** Whether a message may name this pod or workload to the user. */
  maySee(pod: Pod): Promise<boolean>;
}
