/** The target of a request, and the lookup of its kind. */
import type { ResourceDefinition } from '../api/definition.ts';
import { parseFieldSelector, requiredName } from '../api/meta/field-selector.ts';
import { validPathSegment } from '../api/meta/names.ts';
import { ApiError } from '../api/status.ts';
import type { GroupVersionResource } from '../api/types.ts';
import type { ApiCore } from './core.ts';
import { forbidden, methodNotAllowed, resourceNotServed } from './errors.ts';
import type { Attributes, RequestContext } from './types.ts';

export interface Target {
  readonly resource: GroupVersionResource;
  readonly subresource?: string | undefined;
  /**
   * The namespace in the request. For a namespaced kind, absent means all namespaces. A request for a Namespace object
   * may have its name here too.
   */
  readonly namespace?: string | undefined;
  /** Absent for collections. */
  readonly name?: string | undefined;
}

export interface NamedTarget extends Target {
  readonly name: string;
}

/**
 * @throws ApiError NotFound if the resource is not served or is cluster-scoped but addressed in a namespace, BadRequest
 * for an invalid name or namespace or a missing namespace
 */
export function findDefinition(core: ApiCore, target: Target): ResourceDefinition {
  const definition = core.registry.find(target.resource);
  if (!definition) throw resourceNotServed();
  if (definition.namespaced && target.name !== undefined && !target.namespace) {
    throw new ApiError('BadRequest', `a namespace is required to address ${definition.resource} by name`);
  }
  if (!definition.namespaced && target.namespace && !isNamespaceItself(definition)) throw resourceNotServed();
  // Names become parts of keys: a slash would reach into another namespace.
  for (const part of [target.namespace, target.name]) {
    const problem = part === undefined ? undefined : validPathSegment(part);
    if (problem) throw new ApiError('BadRequest', `invalid name or namespace ${JSON.stringify(part)}: ${problem}`);
  }
  return definition;
}

/**
 * Finds the kind and checks that it supports the verb.
 *
 * @throws ApiError NotFound if the resource or subresource is not served, MethodNotAllowed
 */
export function resolve(core: ApiCore, target: Target, verb: string): ResourceDefinition {
  const definition = findDefinition(core, target);
  let { verbs } = definition;
  if (target.subresource !== undefined) {
    const subresource = definition.subresources.find((one) => one.name === target.subresource);
    if (!subresource) throw resourceNotServed();
    verbs = subresource.verbs;
  }
  if (!verbs.includes(verb)) throw methodNotAllowed(definition, verb);
  return definition;
}

/**
 * Whether the kind is Namespace. As in Kubernetes, `/api/v1/namespaces/NAME` is parsed with both a namespace and a
 * name, so that namespace-wide rules cover it.
 */
function isNamespaceItself(definition: ResourceDefinition): boolean {
  return definition.group === '' && definition.resource === 'namespaces';
}

/** Returns the namespace in the object's store key. It is undefined for cluster-scoped kinds, including namespaces. */
export function storageNamespace(definition: ResourceDefinition, target: Target): string | undefined {
  return definition.namespaced ? target.namespace || undefined : undefined;
}

/** @throws ApiError Forbidden, with Kubernetes' wording */
export async function authorize(
  core: ApiCore,
  context: RequestContext,
  target: Target,
  verb: string,
  fieldSelector?: string,
): Promise<void> {
  if (context.isAuthorized) return;
  const { resource, subresource, namespace } = target;
  const name = target.name ?? selectedName(fieldSelector);
  const decision = await core.authorizer.authorize({
    user: context.user,
    verb,
    resource,
    subresource,
    namespace,
    name,
    fieldSelector,
    path: '',
  });
  if (decision.allowed) return;
  throw forbidden(resource, target.name ?? '', denial({ ...target, user: context.user, verb }, decision.reason));
}

/** Returns Kubernetes' message for a denied request. `reason` comes from the authorizer. */
export function denial(
  { user, verb, resource, subresource, namespace }: Target & Pick<Attributes, 'user' | 'verb'>,
  reason: string,
): string {
  const full = subresource === undefined ? resource.resource : `${resource.resource}/${subresource}`;
  const scope = namespace ? `in the namespace "${namespace}"` : 'at the cluster scope';
  const why = reason === '' ? '' : `: ${reason}`;
  return `User "${user.name}" cannot ${verb} resource "${full}" in API group "${resource.group}" ${scope}${why}`;
}

/** A field selector for one name counts as a request for that object, so rules with resource names apply. */
function selectedName(fieldSelector: string | undefined): string | undefined {
  if (!fieldSelector) return undefined;
  try {
    return requiredName(parseFieldSelector(fieldSelector)) || undefined;
  } catch {
    // An invalid selector is reported later, and only to authorized callers.
    return undefined;
  }
}
