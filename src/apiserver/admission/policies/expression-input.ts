/** Builds the input that a policy's expressions see for a request. */
import type { ResourceDefinition } from '../../../api/definition.ts';
import { withoutManagedFields } from '../../../api/meta/without-managed-fields.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import type { ExpressionInput } from '../matching/expressions.ts';
import { isNamespaces } from '../matching/rules.ts';
import { namespaceOf } from '../matching/selectors.ts';
import type { View } from '../matching/versions.ts';
import type { AdmissionRequest } from '../types.ts';
import type { PolicyOptions } from './policy-set.ts';

export function expressionInput(
  { store, authorizer }: PolicyOptions,
  request: AdmissionRequest,
  as: ResourceDefinition,
  params: KubernetesObject | null,
  view: View | undefined,
): ExpressionInput {
  const namespace = isNamespaces(request.definition) ? undefined : request.namespace;
  return {
    request,
    as,
    authorizer,
    params,
    view,
    ...(namespace !== undefined && { namespaceObject: () => withoutManagedFields(namespaceOf(store, namespace)) }),
  };
}
