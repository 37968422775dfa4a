/** The steps by which bootstrap installs a built-in CRD. Each can be repeated, because a leader may stop after any. */
import { canonicalJson } from '../api/canonical-json.ts';
import { isEstablished } from '../api/custom-resources/define.ts';
import type { CustomResourceDefinition } from '../api/generated/types/apiextensions-v1.ts';
import { planNames } from '../api/kinds/custom-resource-definition/plan-names.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';

const definitions = { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' } as const;

/** Creates the object if it is missing, and resolves to whether it did. */
export type Ensure = (resource: GroupVersionResource, object: TypedObject) => Promise<boolean>;

export interface DefinitionSteps {
  /**
   * Whether to replace the `versions` of an existing CRD if the schema of its first version differs from the wanted
   * one, for example after an upgrade.
   */
  readonly updatesSchema: boolean;
  /** Serves the kind at once instead of waiting for the naming controller. Safe only if no name can conflict. */
  readonly establishes: boolean;
}

export async function ensureDefinition(
  client: ApiClient,
  ensure: Ensure,
  wanted: CustomResourceDefinition,
  { updatesSchema, establishes }: DefinitionSteps,
): Promise<void> {
  const isCreated = await ensure(definitions, wanted as TypedObject);
  const checksSchema = updatesSchema && !isCreated;
  if (!checksSchema && !establishes) return;
  let found = await client.get<CustomResourceDefinition>(definitions, { name: wanted.metadata!.name! });
  if (checksSchema && schemaOf(found) !== schemaOf(wanted))
    found = await client.update(definitions, { ...found, spec: { ...found.spec, versions: wanted.spec.versions } });
  if (!establishes || isEstablished(found)) return;
  const status = planNames(found, [], Date.now());
  if (status) await client.update(definitions, { ...found, status }, 'status');
}

function schemaOf({ spec }: CustomResourceDefinition): string {
  return canonicalJson(spec.versions[0]?.schema);
}
