/**
 * Requires the author of a policy or binding to have read access to its parameters. Otherwise the policy's messages or
 * mutations could leak them to the author.
 */
import type { ParamKind, ParamRef } from '../../../api/generated/types/admissionregistration-v1.ts';
import { sameValue } from '../../../api/managed-fields/index.ts';
import { fieldForbidden, invalid } from '../../../api/meta/field-error.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import { objectKey } from '../../keys.ts';
import { decodeShared, recordOf } from '../../object-record.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';
import type { PolicyOptions } from './policy-set.ts';

/** Maps each binding resource to the resource of its policies. */
const policiesOf: Readonly<Record<string, string>> = {
  validatingadmissionpolicybindings: 'validatingadmissionpolicies',
  mutatingadmissionpolicybindings: 'mutatingadmissionpolicies',
};
const concerned = new Set([...Object.keys(policiesOf), ...Object.values(policiesOf)]);

export function paramAccess(options: PolicyOptions): AdmissionPlugin {
  return {
    name: 'trimast:PolicyParameters',
    handles: ({ definition, operation, subresource }) =>
      definition.group === 'admissionregistration.k8s.io' &&
      concerned.has(definition.resource) &&
      (operation === 'CREATE' || operation === 'UPDATE') &&
      subresource === undefined,
    validate(request) {
      const access = accessOf(options, request);
      return access && check(options, request, access);
    },
  };
}

/** The permission that the author needs. */
interface Access {
  readonly field: string;
  /**
   * Undefined if a binding's policy does not exist or has no paramKind. The permission is then required on all kinds.
   */
  readonly kind: ParamKind | undefined;
  readonly verb: 'get' | 'list';
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  /** The part of the error message that follows the user's name. */
  readonly refusal: string;
}

interface Spec {
  readonly paramKind?: ParamKind;
  readonly policyName?: string;
  readonly paramRef?: ParamRef;
}

/**
 * Returns the permission that the author needs, or undefined if the object references no parameters or the reference is
 * unchanged.
 */
function accessOf({ store }: PolicyOptions, { definition, object, oldObject }: AdmissionRequest): Access | undefined {
  const { paramKind, policyName = '', paramRef } = specOf(object);
  const old = specOf(oldObject);
  const resource = policiesOf[definition.resource];
  if (resource === undefined) {
    if (!paramKind || sameValue(paramKind, old.paramKind)) return undefined;
    const { kind, apiVersion } = paramKind;
    const refusal = `must have "get" permission on all objects of the referenced paramKind (kind=${kind}, apiVersion=${apiVersion})`;
    return { field: 'spec.paramKind', kind: paramKind, verb: 'get', namespace: '*', name: '*', refusal };
  }
  if (!paramRef || (policyName === old.policyName && sameValue(paramRef, old.paramRef))) return undefined;
  const policy = store.get(objectKey({ ...definition, resource }, undefined, policyName));
  const { name, namespace } = paramRef;
  const verb = name ? 'get' : 'list';
  const refusal = `does not have "${verb}" permission on the object referenced by paramRef`;
  const kind = policy && specOf(decodeShared(recordOf(policy))).paramKind;
  return { field: 'spec.paramRef', kind, verb, namespace, name, refusal };
}

function specOf(object: KubernetesObject | undefined): Spec {
  return (object?.spec ?? {}) as Spec;
}

/** @throws ApiError Invalid if the user lacks the permission */
async function check(
  { registry, authorizer }: PolicyOptions,
  { definition, name, user }: AdmissionRequest,
  access: Access,
): Promise<void> {
  const { kind = '', apiVersion = '*/*' } = access.kind ?? {};
  const [version = '', group = ''] = apiVersion.split('/').reverse();
  const resource = registry.findKind({ group, version, kind })?.resource ?? '*';
  const decision = await authorizer.authorize({
    user,
    verb: access.verb,
    resource: { group, version, resource },
    namespace: access.namespace || undefined,
    name: access.name || undefined,
    path: '',
  });
  if (decision.allowed) return;
  const detail = `user ${JSON.stringify(user.name)} ${access.refusal}`;
  throw invalid(definition, name, [fieldForbidden(access.field, detail)]);
}
