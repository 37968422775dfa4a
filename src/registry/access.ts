/** Who may do what in the registry: decided by the API server, with the same rules as everything else in the cluster. */
import type { IncomingMessage } from 'node:http';
import type { Pod } from '../api/generated/types/core-v1.ts';
import type { CatalogWriter } from './catalog/catalog.ts';
import type { Repository } from './repository.ts';

export interface RegistryUser {
  readonly name: string;
  readonly groups: readonly string[];
  /** When the user's credential ends, and with it every token that is issued for it. */
  readonly endsMs?: number;
}

/** As on the resource `images` of `registry.trimast.io`: to pull, to push, to delete. */
export type RegistryVerb = 'get' | 'create' | 'delete';

export interface RegistryAccess<User extends RegistryUser = RegistryUser> {
  /** Undefined: nobody in particular. @throws RegistryError UNAUTHORIZED for credentials that are not accepted */
  identify(request: IncomingMessage): Promise<User | undefined>;
  may(user: User, verb: RegistryVerb, namespace: string, repository?: string): Promise<boolean>;
  /** For a first push into a namespace that does not exist. */
  mayCreateNamespace(user: User, namespace: string): Promise<boolean>;
  /** Stands for the user at every master. */
  issueToken(user: User, lifeSeconds: number): string;
  /** Absent: the registry writes as the master, and every pod holds the images that it names. */
  actorFor?(user: User): RegistryActor | undefined;
}

/** The user for whom the registry acts in one request. */
export interface RegistryActor {
  /** Its writes are authorized already, and admitted as the user. */
  readonly writer: CatalogWriter;
  /** Whether the pod's own credentials let it pull. Only such a pod holds an image. */
  podMayPull(pod: Pod, repository: Repository): Promise<boolean>;
  /** Whether a message may name this pod or workload to the user. */
  maySee(pod: Pod): Promise<boolean>;
}
