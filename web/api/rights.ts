/** The user's permissions, as the server reports them. The dashboard uses them to decide which actions to offer. */
import { signal } from '@preact/signals';
import { getJson } from './call.ts';
import type { Kind } from './kinds.ts';
import { persist } from './persist.ts';

export interface Rules {
  readonly resourceRules?: readonly {
    readonly verbs: readonly string[];
    readonly apiGroups?: readonly string[];
    readonly resources?: readonly string[];
    readonly resourceNames?: readonly string[];
  }[];
  readonly nonResourceRules?: readonly {
    readonly verbs: readonly string[];
    readonly nonResourceURLs?: readonly string[];
  }[];
}

interface Place {
  readonly namespace?: string | undefined;
  /** Absent for an object that has no name yet, or for all objects of the kind. */
  readonly name?: string | undefined;
}

/** The rules by namespace. Those under {@link everywhere} apply in all namespaces. */
const rules = signal<Readonly<Record<string, Rules>>>({});
/** No namespace has this name, so a review of it returns only the cluster-wide rules. */
const everywhere = '*';

export interface RulesReview {
  readonly status: Rules;
}

export const rightsPath = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';

export function rightsQuestion(namespace: string): object {
  const spec = { namespace: namespace || everywhere };
  return { apiVersion: 'authorization.k8s.io/v1', kind: 'SelfSubjectRulesReview', spec };
}

/**
 * Loads the rules for a namespace, or the cluster-wide ones if `namespace` is empty, unless they are already known. If
 * the server rejects the review, an empty set of rules is stored.
 */
export async function findRights(namespace: string): Promise<void> {
  if (knowsRights(namespace)) return;
  const ask = () => getJson<RulesReview>(rightsPath, { method: 'POST', body: rightsQuestion(namespace) });
  learnRights(namespace, await persist(ask).catch(() => ({ status: {} })));
}

export function learnRights(namespace: string, { status }: RulesReview): void {
  rules.value = { ...rules.value, [namespace || everywhere]: status };
}

/** Forgets the previous user's permissions. */
export function forgetRights(): void {
  rules.value = {};
}

export function knowsRights(namespace: string): boolean {
  return rules.value[namespace || everywhere] !== undefined;
}

/** Whether the user may list the kind in `namespace`, or in all namespaces if it is empty. */
export function mayList(kind: Kind, namespace: string): boolean {
  if (allows(rules.value[everywhere], 'list', kind)) return true;
  return kind.namespaced && namespace !== '' && allows(rules.value[namespace], 'list', kind);
}

/** Whether the user may perform `verb` on one object, or on a subresource such as `scale`. */
export function may(verb: string, kind: Kind, { namespace = '', name }: Place, subresource = ''): boolean {
  const one = { group: kind.group, resource: subresource ? `${kind.resource}/${subresource}` : kind.resource };
  return [everywhere, namespace].some((place) => allows(rules.value[place], verb, one, name));
}

export function mayGetPath(path: string): boolean {
  return (rules.value[everywhere]?.nonResourceRules ?? []).some(
    ({ verbs, nonResourceURLs = [] }) =>
      holds(verbs, 'get') &&
      nonResourceURLs.some((url) => url === path || (url.endsWith('*') && path.startsWith(url.slice(0, -1)))),
  );
}

/**
 * Whether the rules allow `verb` on the resource. Without a `name`, the check is for all objects, so rules with
 * `resourceNames` do not match.
 */
export function allows(
  given: Rules | undefined,
  verb: string,
  { group, resource }: Pick<Kind, 'group' | 'resource'>,
  name?: string,
): boolean {
  const [, subresource] = resource.split('/');
  const isNamed = (names: readonly string[]) => names.length === 0 || (name !== undefined && names.includes(name));
  return (given?.resourceRules ?? []).some(
    ({ verbs, apiGroups = [], resources = [], resourceNames = [] }) =>
      isNamed(resourceNames) &&
      holds(verbs, verb) &&
      holds(apiGroups, group) &&
      (holds(resources, resource) || (subresource !== undefined && resources.includes(`*/${subresource}`))),
  );
}

const holds = (list: readonly string[], value: string) => list.includes('*') || list.includes(value);
