/** Matches requests against the rules of a webhook or policy: operations, groups, versions, resources and scope. */
import type { ResourceDefinition } from '../../../api/definition.ts';
import { apiVersionOf, type GroupVersionResource, type KubernetesObject } from '../../../api/types.ts';
import type { AdmissionScope } from '../types.ts';

export interface Rule {
  readonly operations?: readonly string[] | undefined;
  readonly apiGroups?: readonly string[] | undefined;
  readonly apiVersions?: readonly string[] | undefined;
  readonly resources?: readonly string[] | undefined;
  readonly scope?: string | undefined;
  /** Used only by policies. An empty list matches every name. */
  readonly resourceNames?: readonly string[] | undefined;
}

const exempt = new Set([
  'validatingwebhookconfigurations',
  'mutatingwebhookconfigurations',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
]);

/**
 * Admission configuration is exempt from webhooks and policies, so that a broken webhook or policy can always be
 * repaired or deleted.
 */
export function isExempt({ group, resource }: { readonly group: string; readonly resource: string }): boolean {
  return group === 'admissionregistration.k8s.io' && exempt.has(resource);
}

export function isNamespaces({ group, resource }: { readonly group: string; readonly resource: string }): boolean {
  return group === '' && resource === 'namespaces';
}

/**
 * Whether the rule matches the request when it is addressed to `as`, which may be another API version of the same
 * resource. Ignores `resourceNames`.
 */
export function ruleMatches(rule: Rule, scope: AdmissionScope, as: GroupVersionResource = scope.definition): boolean {
  const { definition, operation, subresource } = scope;
  return (
    hasOrAll(rule.operations, operation) &&
    hasOrAll(rule.apiGroups, as.group) &&
    hasOrAll(rule.apiVersions, as.version) &&
    scopeMatches(rule.scope, definition) &&
    (rule.resources ?? []).some((pattern) => resourceMatches(pattern, as.resource, subresource ?? ''))
  );
}

function hasOrAll(list: readonly string[] | undefined, value: string): boolean {
  return list?.some((one) => one === '*' || one === value) ?? false;
}

function scopeMatches(scope: string | undefined, definition: ResourceDefinition): boolean {
  if (scope === 'Namespaced') return definition.namespaced;
  return scope !== 'Cluster' || !definition.namespaced;
}

function resourceMatches(pattern: string, resource: string, subresource: string): boolean {
  const slash = pattern.indexOf('/');
  const [wantedResource, wantedSubresource] =
    slash < 0 ? [pattern, ''] : [pattern.slice(0, slash), pattern.slice(slash + 1)];
  return (
    (wantedResource === '*' || wantedResource === resource) &&
    (wantedSubresource === '*' || wantedSubresource === subresource)
  );
}

export function namesMatch(rule: Rule, name: string): boolean {
  return !rule.resourceNames?.length || rule.resourceNames.includes(name);
}

/** Returns the other API versions under which the same objects are served. */
export function equivalents(
  definitions: readonly ResourceDefinition[],
  definition: ResourceDefinition,
): ResourceDefinition[] {
  const identity = ({ stored, group, resource }: ResourceDefinition) =>
    stored ? `${stored.group}/${stored.resource}` : `${group}/${resource}`;
  const own = identity(definition);
  return definitions.filter((other) => other !== definition && identity(other) === own);
}

/**
 * Converts an object to another version. A custom resource only gets the new apiVersion; no conversion webhook is
 * called. The result may share parts with `object`.
 */
export function asVersion(
  object: KubernetesObject | undefined,
  from: ResourceDefinition,
  to: ResourceDefinition,
): KubernetesObject | undefined {
  if (!object || from === to) return object;
  if (to.custom) return { ...object, apiVersion: apiVersionOf(to) };
  const stored = from.stored ? from.stored.toStored(object) : object;
  return to.stored ? to.stored.fromStored(stored) : stored;
}
