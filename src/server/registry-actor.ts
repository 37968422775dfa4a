/**
 * Lets the registry act for a user. Its writes pass admission as that user, although the user may have permissions only
 * on images.
 */
import type { Pod, Secret } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { decodeShared, type ObjectRecord } from '../apiserver/object-record.ts';
import type { ResourceApi } from '../apiserver/resource-api.ts';
import type { UserInfo } from '../apiserver/types.ts';
import type { ApiClient, ObjectKey } from '../client/types.ts';
import { authEntries, type CatalogWriter, loginOf } from '../registry/index.ts';

const maxLoginsPerPod = 32;
const write = { fieldManager: 'trimast' };

export type WritingApi = Pick<ResourceApi, 'create' | 'update' | 'patch' | 'delete'>;

/** Returns a writer that skips authorization. Use it only for requests that the registry has authorized. */
export function writerFor(api: WritingApi, user: UserInfo): CatalogWriter {
  const context = { user, isAuthorized: true };
  const decoded = <T>(record: ObjectRecord) => decodeShared(record) as T;
  const targetOf = (
    resource: GroupVersionResource,
    { namespace, name = '' }: Partial<ObjectKey> | TypedObject['metadata'] = {},
  ) => ({ resource, namespace, name });
  return {
    create: async (resource, object) =>
      decoded(await api.create(context, { resource, namespace: object.metadata?.namespace }, { object }, write)),
    update: async (resource, object) =>
      decoded(await api.update(context, targetOf(resource, object.metadata), { object }, write)),
    patch: async (resource, key, type, patch) =>
      decoded(await api.patch(context, targetOf(resource, key), { type, patch }, write)),
    async delete(resource, key, options) {
      await api.delete(context, targetOf(resource, key), options);
    },
    async checkDelete(resource, key) {
      await api.delete(context, targetOf(resource, key), { dryRun: true }).catch(ifNotFound);
    },
  };
}

/** The user that the pod's service account authenticates as. */
export function accountOf({ metadata, spec }: Pod): UserInfo {
  const namespace = metadata?.namespace;
  return {
    name: `system:serviceaccount:${namespace}:${spec?.serviceAccountName ?? 'default'}`,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'],
  };
}

/**
 * Returns up to `maxLoginsPerPod` passwords from the pod's pull secrets, for the hosts of its container, init container
 * and volume images.
 */
export async function pullPasswordsOf(client: ApiClient, { metadata, spec }: Pod): Promise<string[]> {
  const images = [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])].map(({ image }) => image);
  const hosts = new Set([...images, ...(spec?.volumes ?? []).map(({ image }) => image?.reference)].map(hostOf));
  const passwords: string[] = [];
  for (const { name } of (spec?.imagePullSecrets ?? []).slice(0, maxLoginsPerPod)) {
    if (!name) continue;
    const key = { namespace: metadata?.namespace, name };
    const secret = await client.get<TypedObject & Secret>(resources.secrets, key).catch(ifNotFound);
    for (const [host, entry] of Object.entries(authEntries(secret ?? {}))) {
      const password = hosts.has(hostOf(host)) ? loginOf(Object(entry))?.password : undefined;
      if (typeof password === 'string') passwords.push(password);
    }
  }
  return passwords.slice(0, maxLoginsPerPod);
}

function hostOf(name: string | undefined): string | undefined {
  return name?.replace(/^https?:\/\//, '').split('/')[0];
}

function ifNotFound(error: unknown): undefined {
  if (!isReason(error, 'NotFound')) throw error;
}
