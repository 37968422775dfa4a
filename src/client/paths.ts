/** Resource paths and query strings of the Kubernetes API. */

import { ApiError } from '../api/status.ts';
import type { GroupVersionResource } from '../api/types.ts';
import type { ListOptions, ObjectKey } from './types.ts';

/** Returns a path such as `/apis/apps/v1/namespaces/default/deployments/hello/status`. */
export function resourcePath(
  resource: GroupVersionResource,
  namespace?: string,
  name?: string,
  subresource?: string,
): string {
  const parts = resource.group === '' ? ['api', resource.version] : ['apis', resource.group, resource.version];
  if (namespace) parts.push('namespaces', namespace);
  parts.push(resource.resource);
  if (name) parts.push(name);
  if (subresource) parts.push(subresource);
  return `/${parts.map(encodeURIComponent).join('/')}`;
}

/**
 * Whether `name` is safe as a path segment. An empty name, `.` and `..` would address the collection or the namespace.
 */
export function isPathName(name: unknown): name is string {
  return typeof name === 'string' && name !== '' && name !== '.' && name !== '..';
}

/** The path of exactly one object, never of its collection. @throws ApiError BadRequest */
export function objectPath(resource: GroupVersionResource, key: ObjectKey, subresource?: string): string {
  const { namespace, name } = key;
  if (!isPathName(name))
    throw new ApiError('BadRequest', `${resource.resource}: expected an object name, got ${JSON.stringify(name)}`);
  if (namespace && !isPathName(namespace))
    throw new ApiError('BadRequest', `${resource.resource}: invalid namespace ${JSON.stringify(namespace)}`);
  return resourcePath(resource, namespace, name, subresource);
}

export function listQuery(options: ListOptions): URLSearchParams {
  const query = new URLSearchParams();
  const { labelSelector, fieldSelector, resourceVersion, resourceVersionMatch, limit } = options;
  if (labelSelector) query.set('labelSelector', labelSelector);
  if (fieldSelector) query.set('fieldSelector', fieldSelector);
  if (resourceVersion) query.set('resourceVersion', resourceVersion);
  if (resourceVersionMatch) query.set('resourceVersionMatch', resourceVersionMatch);
  if (limit !== undefined) query.set('limit', String(limit));
  if (options.continue) query.set('continue', options.continue);
  return query;
}
