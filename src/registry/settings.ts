/** What administrators have said of the registry, in the object `ImageRegistry cluster`. It counts on every master a moment after it was written. */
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
  /** On so many nodes each blob is kept. */
  readonly copies: number;
  readonly caches: readonly CacheSettings[];
}

/** Another registry of which images are kept. */
export interface CacheSettings {
  /** As images name it. */
  readonly registry: string;
  /** `https://HOST`, without a slash at the end. */
  readonly server: string;
  /** Name of the Secret with its account. */
  readonly secret: string | undefined;
  /** PEM. */
  readonly ca?: string | undefined;
  readonly maxBytes: number;
}

export async function readSettings(client: ApiClient): Promise<RegistrySettings> {
  const options = { resourceVersion: '0' };
  const found = await client
    .get<TypedObject & ImageRegistry>(registryResources.registries, { name: registryName }, options)
    .catch((error: unknown) => {
      // Somebody has deleted it, or this cluster has only begun.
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
