/**
 * Trimast releases that served a Kubernetes version before 1.37 ignored stored mutating policies while
 * `apiServer.mutatingAdmissionPolicies` was off. An upgrade must not activate those policies, so their bindings get an
 * annotation that keeps them inactive.
 */
import { isReason } from '../../../api/status.ts';
import type { TypedObject } from '../../../api/types.ts';
import type { ApiClient } from '../../../client/types.ts';

export const inactiveAnnotation = 'trimast.io/inactive';

const bindings = { group: 'admissionregistration.k8s.io', version: 'v1', resource: 'mutatingadmissionpolicybindings' };
const reason = 'Mutating policies were off when the cluster was upgraded. Remove this annotation to apply the policy.';

export function isActive({ metadata }: TypedObject): boolean {
  return metadata?.annotations?.[inactiveAnnotation] === undefined;
}

/**
 * Annotates all active bindings as inactive, and returns their names.
 *
 * @throws ApiError
 */
export async function deactivateBindings(client: ApiClient): Promise<string[]> {
  const names = (await client.list(bindings)).items.filter(isActive).map(({ metadata }) => metadata!.name!);
  const patch = { metadata: { annotations: { [inactiveAnnotation]: reason } } };
  for (const name of names) {
    await client.patch(bindings, { name }, 'merge', patch).catch((error: unknown) => {
      if (!isReason(error, 'NotFound')) throw error;
    });
  }
  return names;
}
