/**
 * Creates the CRDs in which the image registry stores its metadata, the default roles' permissions on them, and the
 * ImageRegistry object.
 */
import type { ClusterRole } from '../api/generated/types/rbac-v1.ts';
import { registryDefinitions } from '../api/image-registry/definitions.ts';
import {
  defaultCopies,
  registryApiVersion,
  registryGroup,
  registryName,
  registryResources,
} from '../api/image-registry/types.ts';
import type { TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { rbacResources } from './authorization/rbac/policy.ts';
import { type Ensure, ensureDefinition } from './ensure-definition.ts';

const { images, tags, registries } = registryResources;

/** Aggregated into the `view` and `edit` roles, so a user who may edit a namespace may push to it. */
const roles: readonly (TypedObject & ClusterRole)[] = [
  role('view', [images.resource, tags.resource], ['get', 'list', 'watch']),
  role('edit', [images.resource], ['create', 'delete']),
];

export async function ensureRegistryKinds(client: ApiClient, ensure: Ensure): Promise<void> {
  await Promise.all([
    // Established at once: no other CRD uses this group, so the names cannot conflict.
    ...registryDefinitions.map((definition) =>
      ensureDefinition(client, ensure, definition, { updatesSchema: true, establishes: true }),
    ),
    ...roles.map((one) => ensure(rbacResources.clusterRoles, one)),
  ]);
  await ensure(registries, {
    apiVersion: registryApiVersion,
    kind: 'ImageRegistry',
    metadata: { name: registryName },
    spec: { copies: defaultCopies },
  } as TypedObject);
}

function role(into: 'view' | 'edit', resources: string[], verbs: string[]): TypedObject & ClusterRole {
  return {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: {
      name: `${registryGroup}:${into}`,
      labels: { [`rbac.authorization.k8s.io/aggregate-to-${into}`]: 'true' },
    },
    rules: [{ apiGroups: [registryGroup], resources, verbs }],
  };
}
