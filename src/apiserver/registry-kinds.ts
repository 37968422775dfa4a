/** The kinds in which the cluster's image registry keeps what it knows, and the default roles' rights to it. */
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

/** Creates what is missing, and resolves with whether it was. */
type Ensure = (resource: GroupVersionResource, object: TypedObject) => Promise<boolean>;

const { images, tags, registries } = registryResources;

/** They become part of the roles of these names: who may edit a namespace may push to it. */
const roles: readonly (TypedObject & ClusterRole)[] = [
  role('view', [images.resource, tags.resource], ['get', 'list', 'watch']),
  role('edit', [images.resource], ['create', 'delete']),
];

export async function ensureRegistryKinds(client: ApiClient, ensure: Ensure): Promise<void> {
  await Promise.all([
    ...registryDefinitions.map(async (definition) => {
      // Nobody else has names in this group, so they need not wait for the controller that gives names out.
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

/** An earlier version did not know all fields. */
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
