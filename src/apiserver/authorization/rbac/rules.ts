/**
 * Decides whether an RBAC rule allows a request, and whether one set of rules covers another. Pure (Kubernetes, "Using
 * RBAC Authorization").
 */
import type { PolicyRule } from '../../../api/generated/types/rbac-v1.ts';
import type { Attributes, UserInfo } from '../../types.ts';

export type { PolicyRule };

const any = '*';

export function ruleAllows(rule: PolicyRule, attributes: Attributes): boolean {
  if (!hasAny(rule.verbs, attributes.verb)) return false;
  const { resource, subresource, name } = attributes;
  if (!resource) return urlMatches(rule.nonResourceURLs ?? [], attributes.path);
  return (
    hasAny(rule.apiGroups, resource.group) &&
    resourceMatches(rule.resources ?? [], resource.resource, subresource) &&
    (!rule.resourceNames?.length || (name !== undefined && rule.resourceNames.includes(name)))
  );
}

function hasAny(list: readonly string[] | undefined, value: string): boolean {
  return list?.some((one) => one === any || one === value) ?? false;
}

/**
 * Whether any pattern matches. A pattern is a resource (`pods`), a subresource (`pods/log`), `*` for everything
 * including subresources, or a subresource with `*` as its resource.
 */
function resourceMatches(patterns: readonly string[], resource: string, subresource: string | undefined): boolean {
  const full = subresource === undefined ? resource : `${resource}/${subresource}`;
  return patterns.some(
    (pattern) =>
      pattern === any || pattern === full || (subresource !== undefined && pattern === `${any}/${subresource}`),
  );
}

/** A pattern may end in `*`. */
function urlMatches(patterns: readonly string[], path: string): boolean {
  return patterns.some(
    (pattern) =>
      pattern === any || pattern === path || (pattern.endsWith(any) && path.startsWith(pattern.slice(0, -1))),
  );
}

/** Returns the rules of `wanted` that `owned` does not cover, split into single permissions. */
export function uncovered(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): PolicyRule[] {
  return wanted.flatMap(breakDown).filter((one) => !owned.some((rule) => covers(rule, one)));
}

/** Splits a rule into rules that each have one verb, group and resource and at most one name, or one verb and URL. */
function breakDown(rule: PolicyRule): PolicyRule[] {
  const parts: PolicyRule[] = [];
  for (const verb of rule.verbs) {
    for (const url of rule.nonResourceURLs ?? []) parts.push({ verbs: [verb], nonResourceURLs: [url] });
    for (const group of rule.apiGroups ?? []) {
      for (const resource of rule.resources ?? []) {
        const part = { verbs: [verb], apiGroups: [group], resources: [resource] };
        if (!rule.resourceNames?.length) parts.push(part);
        else for (const name of rule.resourceNames) parts.push({ ...part, resourceNames: [name] });
      }
    }
  }
  return parts;
}

/** Whether `rule` grants the single permission `part`, which comes from {@link breakDown}. */
function covers(rule: PolicyRule, part: PolicyRule): boolean {
  if (!hasAny(rule.verbs, part.verbs[0]!)) return false;
  if (part.nonResourceURLs) return urlMatches(rule.nonResourceURLs ?? [], part.nonResourceURLs[0]!);
  if (!hasAny(rule.apiGroups, part.apiGroups![0]!)) return false;
  const [resource = '', subresource] = part.resources![0]!.split('/', 2);
  if (!resourceMatches(rule.resources ?? [], resource, subresource)) return false;
  if (!rule.resourceNames?.length) return true;
  return part.resourceNames !== undefined && rule.resourceNames.includes(part.resourceNames[0]!);
}

/** Returns the index keys for the user and the user's groups. */
export function subjectKeys(user: UserInfo): string[] {
  return [`user:${user.name}`, ...user.groups.map((group) => `group:${group}`)];
}
