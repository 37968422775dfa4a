/** GET of one object, or of a subresource that returns the whole object (status). */
import type { ApiCore } from '../core.ts';
import { readable } from '../custom-resources/stored-form.ts';
import { notFound } from '../errors.ts';
import { objectKey } from '../keys.ts';
import { type ObjectRecord, recordOf } from '../object-record.ts';
import { awaitFreshness, readFreshness } from '../resource-version.ts';
import { authorize, findDefinition, type NamedTarget, resolve, storageNamespace } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { componentName, componentStatus, isComponentStatus } from '../virtual/component-status.ts';

export interface GetOptions {
  readonly resourceVersion?: string | undefined;
}

export async function getObject(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  options: GetOptions = {},
): Promise<ObjectRecord> {
  resolve(core, target, 'get');
  await authorize(core, context, target, 'get');
  return readObject(core, context, target, options);
}

/** Reads without authorization, for callers that have authorized another operation on the object. */
export async function readObject(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  options: GetOptions = {},
): Promise<ObjectRecord> {
  const definition = findDefinition(core, target);
  if (isComponentStatus(definition) && target.name === componentName)
    return componentStatus(core.store, context.signal);
  await awaitFreshness(core.store, readFreshness(options.resourceVersion), context.signal);
  const item = core.store.get(objectKey(definition, storageNamespace(definition, target), target.name));
  if (!item) throw notFound(definition, target.name);
  return readable(definition, recordOf(item));
}
