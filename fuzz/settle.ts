/**
 * Does the CRD controllers' work between requests: it accepts the names of new definitions, and removes the finalizers
 * of deleted ones.
 */
import type { CustomResourceDefinition } from '../src/api/generated/types/apiextensions-v1.ts';
import type { TypedObject } from '../src/api/types.ts';
import type { ApiClient } from '../src/client/types.ts';
import { planNames } from '../src/controllers/custom-resource-definitions/plan.ts';

const customResourceDefinitions = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  resource: 'customresourcedefinitions',
};

type Definition = CustomResourceDefinition & TypedObject;

export async function settleDefinitions(client: ApiClient): Promise<void> {
  const { items } = await client.list<Definition>(customResourceDefinitions);
  for (const definition of items) {
    if (definition.metadata?.deletionTimestamp) {
      const metadata = { ...definition.metadata, finalizers: [] };
      await client.update(customResourceDefinitions, { ...definition, metadata });
      continue;
    }
    const others = items.filter((one) => one !== definition && one.spec.group === definition.spec.group);
    const status = planNames(definition, others, Date.now());
    if (status) await client.update(customResourceDefinitions, { ...definition, status }, 'status');
  }
}
