/** The RBAC bindings that give a user their role. */
import { ApiError, isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import { rbacResources } from '../../apiserver/authorization/rbac/policy.ts';
import type { ApiClient, ObjectKey } from '../../client/types.ts';
import type { UserGrant } from './types.ts';

const apiGroup = 'rbac.authorization.k8s.io';

/**
 * Checks that the role and namespaces exist, because a binding to a misspelled role would be accepted and grant
 * nothing.
 * @throws ApiError BadRequest
 */
export async function requireGrantable(client: ApiClient, { role, namespaces }: UserGrant): Promise<void> {
  const need = (resource: GroupVersionResource, name: string, problem: string) =>
    client.get(resource, { name }).catch((error: unknown) => {
      throw isReason(error, 'NotFound') ? new ApiError('BadRequest', problem) : error;
    });
  await need(rbacResources.clusterRoles, role, `there is no ClusterRole "${role}": see "kubectl get clusterroles"`);
  for (const name of namespaces) await need(resources.namespaces, name, `there is no namespace "${name}"`);
}

export async function createBindings(client: ApiClient, grant: UserGrant): Promise<void> {
  for (const { resource, kind, key } of bindingsOf(grant))
    await client.create(resource, {
      apiVersion: `${apiGroup}/v1`,
      kind,
      metadata: key,
      roleRef: { apiGroup, kind: 'ClusterRole', name: grant.role },
      subjects: [{ apiGroup, kind: 'User', name: grant.name }],
    });
}

export async function deleteBindings(client: ApiClient, grant: UserGrant): Promise<void> {
  for (const { resource, key } of bindingsOf(grant))
    await client.delete(resource, key).catch((error: unknown) => {
      if (!isReason(error, 'NotFound')) throw error;
    });
}

function bindingsOf(grant: UserGrant): { resource: GroupVersionResource; kind: string; key: ObjectKey }[] {
  const name = `trimast:user:${grant.name}`;
  if (grant.namespaces.length === 0)
    return [{ resource: rbacResources.clusterRoleBindings, kind: 'ClusterRoleBinding', key: { name } }];
  const binding = { resource: rbacResources.roleBindings, kind: 'RoleBinding' };
  return grant.namespaces.map((namespace) => ({ ...binding, key: { namespace, name } }));
}
