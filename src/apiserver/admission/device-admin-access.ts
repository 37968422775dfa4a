/**
 * `adminAccess` gives access to devices that are allocated to other claims, so it is allowed only in namespaces with
 * the admin-access label.
 */
import type { ResourceClaim, ResourceClaimTemplate } from '../../api/generated/types/resource-v1.ts';
import { fieldForbidden, invalid } from '../../api/meta/field-error.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { Store } from '../../store/types.ts';
import { findStored } from './node-rules/rule.ts';
import { isAbout, objectOf } from './scope.ts';
import type { AdmissionPlugin, AdmissionRequest } from './types.ts';

const claims = { group: 'resource.k8s.io', resource: 'resourceclaims' };
const templates = { group: 'resource.k8s.io', resource: 'resourceclaimtemplates' };
const adminLabel = 'resource.kubernetes.io/admin-access';

export function deviceAdminAccess(store: Pick<Store, 'get'>): AdmissionPlugin {
  return {
    name: 'DeviceAdminAccess',
    // Specs are immutable, so only creations and status updates need the check.
    handles: (scope) =>
      (isAbout(scope, claims) || isAbout(scope, templates)) &&
      (scope.operation === 'CREATE' || scope.subresource === 'status'),
    validate(request) {
      const field = request.operation === 'CREATE' ? requestedAt(request) : newlyAllocatedAt(request);
      if (field === undefined) return;
      const namespace = findStored<TypedObject>(store, resources.namespaces, undefined, request.namespace ?? '');
      if (namespace?.metadata?.labels?.[adminLabel] === 'true') return;
      const why = `admin access to devices requires the \`${adminLabel}: true\` label on the containing namespace`;
      throw invalid(request.definition, request.name, [fieldForbidden(field, why)]);
    },
  };
}

function requestedAt(request: AdmissionRequest): string | undefined {
  const spec = isAbout(request, templates)
    ? objectOf<ResourceClaimTemplate>(request).spec?.spec
    : objectOf<ResourceClaim>(request).spec;
  const index = spec?.devices?.requests?.findIndex(({ exactly }) => exactly?.adminAccess) ?? -1;
  return index < 0 ? undefined : `spec.devices.requests[${index}].adminAccess`;
}

function newlyAllocatedAt({ object, oldObject }: AdmissionRequest): string | undefined {
  const indexIn = (claim: unknown) =>
    (claim as ResourceClaim).status?.allocation?.devices?.results?.findIndex(({ adminAccess }) => adminAccess) ?? -1;
  const index = indexIn(oldObject) < 0 ? indexIn(object) : -1;
  return index < 0 ? undefined : `status.allocation.devices.results[${index}].adminAccess`;
}
