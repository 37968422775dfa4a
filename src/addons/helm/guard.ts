/**
 * The admission policy that reserves a release's revisions for cluster-admin. Helm stores them in the release's
 * namespace and obeys them with the Job's full rights: it deletes what a stored manifest lists, and runs stored hooks.
 * A check before each Job would not be enough, because a revision could change between the check and Helm's read.
 */
import type { TypedObject } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import { fieldManager } from '../apply.ts';
import { sha256 } from '../bundle.ts';
import { addonGroup } from '../types.ts';
import { type HelmChart, releaseOf } from './types.ts';

const group = 'admissionregistration.k8s.io';
const policies = { group, version: 'v1', resource: 'validatingadmissionpolicies' };
const bindings = { group, version: 'v1', resource: 'validatingadmissionpolicybindings' };
export const guardResources = [policies, bindings];
/** An annotation on the policy and its binding. Its value is the key of the HelmChart. */
export const guardedAnnotation = `${addonGroup}/guards-chart`;

const nameOf = (chartKey: string) => `trimast-helm-release-${sha256(chartKey).slice(0, 16)}`;

/** Creates or updates the guard. Returns an ID that changes only if the policy or its binding has been recreated. */
export async function ensureGuard(client: ApiClient, chart: HelmChart): Promise<string> {
  const name = nameOf(keyOf(chart));
  const metadata = { name, annotations: { [guardedAnnotation]: keyOf(chart) } };
  const apply = (resource: typeof policies, kind: string, spec: object) => {
    const object = { apiVersion: `${group}/v1`, kind, metadata, spec };
    return client.patch<TypedObject>(resource, { name }, 'apply', object, undefined, { fieldManager, force: true });
  };
  const policy = await apply(policies, 'ValidatingAdmissionPolicy', policySpec(chart));
  const binding = await apply(bindings, 'ValidatingAdmissionPolicyBinding', {
    policyName: name,
    validationActions: ['Deny'],
  });
  return sha256(`${policy.metadata?.uid} ${binding.metadata?.uid}`).slice(0, 16);
}

export async function removeGuard(client: ApiClient, chartKey: string): Promise<void> {
  for (const resource of [bindings, policies]) await gone(client.delete(resource, { name: nameOf(chartKey) }));
}

function policySpec(chart: HelmChart): object {
  const { namespace, name } = releaseOf(chart);
  // Match both labels and name, because Helm lists revisions by their labels and reads a single revision by its name.
  const pattern = `^sh.helm.release.v1.${name}.v[0-9]+$`.replaceAll('.', '[.]');
  const isRevision = (secret: string) => {
    const hasLabel = (key: string, value: string) => `${secret}.metadata.?labels[?'${key}'].orValue('') == '${value}'`;
    const isLabeled = `${hasLabel('owner', 'helm')} && ${hasLabel('name', name)}`;
    return `(${secret} != null && (${secret}.metadata.name.matches('${pattern}') || (${isLabeled})))`;
  };
  const isSame = (field: string) => `object.${field} == oldObject.${field}`;
  const hasNoNew = (list: string) =>
    `object.metadata.?${list}.orValue([]).all(one, one in oldObject.metadata.?${list}.orValue([]))`;
  // Allow updates that change nothing that Helm reads, such as those of tools that rewrite or annotate every Secret or
  // remove finalizers.
  const isHarmless = [
    "request.operation == 'UPDATE'",
    ...['?data', '?immutable', 'metadata.?labels'].map(isSame),
    ...['ownerReferences', 'finalizers'].map(hasNoNew),
  ].join(' && ');
  const operations = ['CREATE', 'UPDATE', 'DELETE'];
  return {
    failurePolicy: 'Fail',
    matchConstraints: {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      resourceRules: [{ apiGroups: [''], apiVersions: ['*'], operations, resources: ['secrets'] }],
    },
    matchConditions: [
      { name: 'revision', expression: `${isRevision('object')} || ${isRevision('oldObject')}` },
      { name: 'change', expression: `!(${isHarmless})` },
    ],
    validations: [
      {
        // Deletion is guarded too, because it would make an older revision current. The namespace controller still
        // passes, because it may delete every resource.
        expression:
          "authorizer.group('*').resource('*').check(request.operation == 'DELETE' ? 'delete' : '*').allowed()",
        reason: 'Forbidden',
        message: `this Secret is a revision of a Helm release that HelmChart ${keyOf(chart)} manages with full rights, so writing or deleting the Secret needs cluster-admin`,
      },
    ],
  };
}
