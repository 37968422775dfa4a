/**
 * The registry's settings, from the object `ImageRegistry cluster`. A change takes effect on every master shortly after
 * it is written.
 */
import {
  defaultCacheSize,
  defaultCopies,
  type ImageRegistry,
  registryName,
  registryResources,
} from '../api/image-registry/types.ts';
import { isReason } from '../api/status.ts';
import type { TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { parseQuota } from './quota.ts';

const dockerHub = 'docker.io';
const dockerHubServer = 'registry-1.docker.io';

export interface RegistrySettings {
  /** The wanted number of nodes that store each blob. */
  readonly copies: number;
  readonly caches: readonly CacheSettings[];
}

/** An upstream registry whose images are cached. */
export interface CacheSettings {
  /** The registry as written in image names. */
  readonly registry: string;
  /** `https://HOST`, without a trailing slash. */
  readonly server: string;
  /** The name of the Secret with its credentials. */
  readonly secret: string | undefined;
  /** Additional trusted CAs, as PEM. */
  readonly ca?: string | undefined;
  readonly maxBytes: number;
}

export async function readSettings(client: ApiClient): Promise<RegistrySettings> {
  const options = { resourceVersion: '0' };
  const found = await client
    .get<TypedObject & ImageRegistry>(registryResources.registries, { name: registryName }, options)
    .catch((error: unknown) => {
      // Use the defaults if the object was deleted, or the cluster has not created it yet.
      if (isReason(error, 'NotFound')) return undefined;
      throw error;
    });
  const { copies = defaultCopies, caches = [] } = found?.spec ?? {};
  return {
    copies,
    caches: caches.map(({ registry, server, secret, ca, maxSize = defaultCacheSize }) => ({
      registry,
      server: server ?? `https://${registry === dockerHub ? dockerHubServer : registry}`,
      secret,
      ca,
      maxBytes: parseQuota(maxSize),
    })),
  };
}
