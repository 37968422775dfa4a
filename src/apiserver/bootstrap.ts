/** The objects that every cluster starts with, regardless of how it was created. */
import { isReason } from '../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { systemClasses } from './admission/priority.ts';
import { ensureDefaultPolicy } from './authorization/rbac/default-policy.ts';
import { localStorage } from './local-storage.ts';
import { ensureOwnKinds } from './own-kinds.ts';
import { ensureRegistryKinds } from './registry-kinds.ts';

const priorityClasses = { group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' };
const priorityClassKind = { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass' };
const namespaces = ['default', 'kube-system', 'kube-public', 'kube-node-lease'];

/**
 * Creates the missing objects, and updates Trimast's own CRDs and the default roles and bindings where needed. Called
 * whenever a master becomes leader.
 *
 * @throws ApiError
 */
export async function ensureBootstrapObjects(client: ApiClient): Promise<void> {
  const ensure = async (resource: GroupVersionResource, object: TypedObject) => {
    try {
      await client.create(resource, object);
      return true;
    } catch (error) {
      if (!isReason(error, 'AlreadyExists')) throw error;
      return false;
    }
  };
  // A cluster without kube-system is new. Only a new cluster gets the local storage objects, so they are not recreated
  // after deletion.
  const isNew = await client.get(resources.namespaces, { name: 'kube-system' }).then(
    () => false,
    (error) => {
      if (isReason(error, 'NotFound')) return true;
      throw error;
    },
  );
  if (isNew) for (const { resource, object } of localStorage) await ensure(resource, object);
  await ensureOwnKinds(client, ensure, isNew);
  await ensureRegistryKinds(client, ensure);
  await Promise.all([
    ...namespaces.map((name) =>
      ensure(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
    ),
    ...systemClasses.map((own) => ensure(priorityClasses, { ...priorityClassKind, ...own })),
  ]);
  await ensureDefaultPolicy(client);
}
