/**
 * The status of a ResourceClaim has several writers, and each needs a permission beyond `resourceclaims/status`. A
 * scheduler needs `resourceclaims/binding`. A driver needs `resourceclaims/driver`, with the driver's name as the
 * resource name.
 */
import type { FieldError } from '../../api/definition.ts';
import type { AllocationResult, ResourceClaim, ResourceClaimStatus } from '../../api/generated/types/resource-v1.ts';
import { fieldForbidden, invalid } from '../../api/meta/field-error.ts';
import { forbidden } from '../errors.ts';
import { denial } from '../target.ts';
import type { Authorizer, UserInfo } from '../types.ts';
import { same } from './node-rules/rule.ts';
import { isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin, AdmissionRequest } from './types.ts';

const claims = { group: 'resource.k8s.io', version: 'v1', resource: 'resourceclaims' };
const nodeNameExtra = 'authentication.kubernetes.io/node-name';

export function claimStatusAccess(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'ResourceClaimStatusAccess',
    handles: (scope) => isAbout(scope, claims) && scope.subresource === 'status',
    async validate(request) {
      const errors = await accessErrors(authorizer, request);
      if (errors.length > 0) throw invalid(request.definition, request.name, errors);
    },
  };
}

async function accessErrors(authorizer: Authorizer, request: AdmissionRequest): Promise<FieldError[]> {
  const { user } = request;
  const status = objectOf<ResourceClaim>(request).status ?? {};
  const old = (request.oldObject as unknown as ResourceClaim).status ?? {};
  const verb = request.isPatch ? 'patch' : 'update';
  /** Returns the denial message, or undefined if any of the verbs is allowed. */
  const refusal = async (verbs: readonly string[], subresource: string, namespace?: string, name?: string) => {
    let first: string | undefined;
    for (const one of verbs) {
      const attributes = { user, verb: one, resource: claims, subresource, namespace, name, path: '' };
      const decision = await authorizer.authorize(attributes);
      if (decision.allowed) return undefined;
      first ??= forbidden(claims, name ?? '', denial(attributes, decision.reason)).message;
    }
    return first;
  };
  const errors: FieldError[] = [];
  if (!same(status.allocation, old.allocation) || !same(status.reservedFor, old.reservedFor)) {
    const why = await refusal([verb], 'binding');
    const needs = `changing status.allocation or status.reservedFor requires resource="resourceclaims/binding", verb="${verb}" permission`;
    if (why) errors.push(fieldForbidden('status.allocation', `${needs}: ${why}`));
  }
  // Without an allocation, no driver permission is needed: a user who may deallocate may also drop the device statuses.
  if (!status.allocation) return errors;
  const prefixes = runsOnNodeOf(user, status.allocation) ? ['associated-node', 'arbitrary-node'] : ['arbitrary-node'];
  const verbs = prefixes.map((prefix) => `${prefix}:${verb}`);
  for (const driver of changedDrivers(status, old)) {
    const why = await refusal(verbs, 'driver', request.namespace, driver);
    const needs = `changing status.devices requires resource="resourceclaims/driver", verb="[${verbs.join(' ')}]" permission`;
    if (why) errors.push(fieldForbidden('status.devices', `${needs}: ${why}`));
  }
  return errors;
}

function changedDrivers(status: ResourceClaimStatus, old: ResourceClaimStatus): string[] {
  const onlyIn = ({ devices = [] }: ResourceClaimStatus, other: ResourceClaimStatus) =>
    devices.filter((one) => !other.devices?.some((two) => one.device === two.device && same(one, two)));
  return [...new Set([...onlyIn(status, old), ...onlyIn(old, status)].map(({ driver }) => driver))].sort();
}

/** Whether the user is a service account whose token names a node, and the allocation selects exactly that node. */
function runsOnNodeOf({ name, extra }: UserInfo, { nodeSelector }: AllocationResult): boolean {
  const values = extra?.[nodeNameExtra];
  if (!name.startsWith('system:serviceaccount:') || values?.length !== 1) return false;
  return same(nodeSelector?.nodeSelectorTerms, [{ matchFields: [{ key: 'metadata.name', operator: 'In', values }] }]);
}
