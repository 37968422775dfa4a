/** Sets the metadata fields that the server controls. */

import type { ResourceDefinition } from '../api/definition.ts';
import { timestampOf } from '../api/meta/timestamp.ts';
import { ApiError } from '../api/status.ts';
import type { KubernetesObject, ObjectMeta } from '../api/types.ts';
import type { ApiCore } from './core.ts';
import { conflict, objectModified } from './errors.ts';
import { storageNamespace, type Target } from './target.ts';

/** RFC 3339 with whole seconds, as metav1.Time is written. */
export function timestamp(nowMs: number): string {
  return timestampOf(nowMs);
}

export function metaOf(object: KubernetesObject): ObjectMeta {
  object.metadata ??= {};
  return object.metadata;
}

/**
 * Sets the object's namespace from the path. For a cluster-scoped kind, the object's namespace is dropped.
 *
 * @throws ApiError BadRequest if the namespaces differ
 */
function placeInNamespace(definition: ResourceDefinition, target: Target, meta: ObjectMeta): void {
  const namespace = storageNamespace(definition, target);
  if (namespace === undefined) {
    delete meta.namespace;
    return;
  }
  if (meta.namespace && meta.namespace !== namespace) {
    throw new ApiError(
      'BadRequest',
      `the namespace of the provided object does not match the namespace sent on the request (${JSON.stringify(meta.namespace)}, ${JSON.stringify(namespace)})`,
    );
  }
  meta.namespace = namespace;
}

/**
 * Sets a new object's metadata in place, before defaulting.
 *
 * @throws ApiError BadRequest if the object names another namespace
 */
export function stampNew(
  core: ApiCore,
  definition: ResourceDefinition,
  target: Target,
  object: KubernetesObject,
): void {
  const meta = metaOf(object);
  placeInNamespace(definition, target, meta);
  for (const field of [
    'resourceVersion',
    'selfLink',
    'managedFields',
    'deletionTimestamp',
    'deletionGracePeriodSeconds',
  ] as const) {
    delete meta[field];
  }
  delete meta.generation;
  meta.uid = core.newUid();
  meta.creationTimestamp = timestamp(core.clock.nowMs());
}

/**
 * Sets the metadata of an object that replaces `old`, in place. Checks that its name, namespace, UID and
 * resourceVersion match, if it has them.
 *
 * @throws ApiError BadRequest, Conflict
 */
export function stampUpdate(
  definition: ResourceDefinition,
  target: Target & { readonly name: string },
  object: KubernetesObject,
  old: KubernetesObject,
): void {
  const meta = metaOf(object);
  placeInNamespace(definition, target, meta);
  meta.name ||= target.name;
  if (meta.name !== target.name) {
    throw new ApiError(
      'BadRequest',
      `the name of the object (${meta.name}) does not match the name on the URL (${target.name})`,
    );
  }
  const before = old.metadata ?? {};
  if (meta.uid && meta.uid !== before.uid) {
    throw conflict(
      definition,
      target.name,
      `Precondition failed: UID in precondition: ${meta.uid}, UID in object meta: ${before.uid ?? ''}`,
    );
  }
  if (meta.resourceVersion && meta.resourceVersion !== '0' && meta.resourceVersion !== before.resourceVersion) {
    throw objectModified(definition, target.name);
  }
  for (const field of ['resourceVersion', 'selfLink', 'managedFields'] as const) delete meta[field];
  keep(meta, before, 'uid');
  keep(meta, before, 'creationTimestamp');
  keep(meta, before, 'deletionTimestamp');
  keep(meta, before, 'deletionGracePeriodSeconds');
  keep(meta, before, 'generation');
  keep(meta, before, 'generateName');
}

function keep<K extends keyof ObjectMeta>(meta: ObjectMeta, before: ObjectMeta, field: K): void {
  if (before[field] === undefined) delete meta[field];
  else meta[field] = before[field];
}
