/** The custom kinds in which the image registry stores its data, and the default roles' permissions on them. */
import { canonicalJson } from '../api/canonical-json.ts';
import type { CustomResourceDefinition } from '../api/generated/types/apiextensions-v1.ts';
import type { ClusterRole } from '../api/generated/types/rbac-v1.ts';
import { registryDefinitions } from '../api/image-registry/definitions.ts';
import {
  defaultCopies,
  registryApiVersion,
  registryGroup,
  registryName,
  registryResources,
} from '../api/image-registry/types.ts';
import { planNames } from '../api/kinds/custom-resource-definition/plan-names.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { rbacResources } from './authorization/rbac/policy.ts';

const definitions = { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' } as const;

/** Creates the object if it is missing, and resolves to whether it did. */
type Ensure = (resource: GroupVersionResource, object: TypedObject) => Promise<boolean>;

const { images, tags, registries } = registryResources;

/** Aggregated into the `view` and `edit` roles, so a user who may edit a namespace may push to it. */
const roles: readonly (TypedObject & ClusterRole)[] = [
  role('view', [images.resource, tags.resource], ['get', 'list', 'watch']),
  role('edit', [images.resource], ['create', 'delete']),
];

export async function ensureRegistryKinds(client: ApiClient, ensure: Ensure): Promise<void> {
  await Promise.all([
    ...registryDefinitions.map(async (definition) => {
      // No other CRD uses this group, so the names cannot conflict and need not wait for the naming controller.
      if (await ensure(definitions, definition as TypedObject)) await establish(client, definition.metadata!.name!);
      else await updateSchema(client, definition);
    }),
    ...roles.map((one) => ensure(rbacResources.clusterRoles, one)),
  ]);
  await ensure(registries, {
    apiVersion: registryApiVersion,
    kind: 'ImageRegistry',
    metadata: { name: registryName },
    spec: { copies: defaultCopies },
  } as TypedObject);
}

/** Updates a CRD from an earlier version that lacks some fields. */
async function updateSchema(client: ApiClient, { metadata, spec }: CustomResourceDefinition): Promise<void> {
  const found = await client.get<CustomResourceDefinition>(definitions, { name: metadata!.name! });
  if (canonicalJson(found.spec.versions[0]?.schema) === canonicalJson(spec.versions[0]?.schema)) return;
  await client.update(definitions, { ...found, spec: { ...found.spec, versions: spec.versions } });
}

async function establish(client: ApiClient, name: string): Promise<void> {
  const made = await client.get<CustomResourceDefinition>(definitions, { name });
  const status = planNames(made, [], Date.now());
  if (status) await client.update(definitions, { ...made, status }, 'status');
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
