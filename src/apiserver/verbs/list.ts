/** GET of a collection, whole or in pages, at the requested resource version. */
import type { ResourceDefinition } from '../../api/definition.ts';
import { ApiError } from '../../api/status.ts';
import { StoreError } from '../../store/types.ts';
import { type ContinueToken, decodeContinue, encodeContinue, expiredContinue } from '../continue-token.ts';
import type { ApiCore } from '../core.ts';
import { readableAll } from '../custom-resources/stored-form.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { type ObjectFilter, objectFilter, type SelectorOptions } from '../object-filter.ts';
import { decodeLean, type ObjectRecord, recordOf } from '../object-record.ts';
import { awaitFreshness, type Freshness, listFreshness } from '../resource-version.ts';
import { fromStoreError } from '../store-errors.ts';
import { authorize, resolve, storageNamespace, type Target } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { componentStatus, isComponentStatus } from '../virtual/component-status.ts';

export interface ListRequest extends SelectorOptions {
  readonly resourceVersion?: string | undefined;
  readonly resourceVersionMatch?: string | undefined;
  readonly limit?: number | undefined;
  readonly continue?: string | undefined;
  /** Skips counting the objects that remain after a page. */
  readonly uncounted?: boolean | undefined;
}

export interface ListedObjects {
  readonly definition: ResourceDefinition;
  readonly items: readonly ObjectRecord[];
  readonly revision: number;
  readonly continue?: string | undefined;
  readonly remainingItemCount?: number | undefined;
}

export async function listObjects(
  core: ApiCore,
  context: RequestContext,
  target: Target,
  request: ListRequest,
): Promise<ListedObjects> {
  const definition = resolve(core, target, 'list');
  await authorize(core, context, target, 'list', request.fieldSelector);
  return listAuthorized(core, context, definition, target, request);
}

export async function listAuthorized(
  core: ApiCore,
  context: RequestContext,
  definition: ResourceDefinition,
  target: Target,
  request: ListRequest,
): Promise<ListedObjects> {
  if (request.limit !== undefined && (!Number.isSafeInteger(request.limit) || request.limit < 0)) {
    throw new ApiError('BadRequest', `limit: Invalid value: ${request.limit}: must be a whole number, 0 or more`);
  }
  const filter = objectFilter(definition, request);
  const freshness = listFreshness(request);
  if (isComponentStatus(definition)) {
    const record = await componentStatus(core.store, context.signal);
    const isWanted = filter.matches?.(decodeLean(record)) ?? true;
    return { definition, items: isWanted ? [record] : [], revision: record.revision };
  }
  const token = request.continue ? decodeContinue(request.continue) : undefined;
  if (token && request.resourceVersion && request.resourceVersion !== '0') {
    throw new ApiError('BadRequest', 'specifying resource version is not allowed when using continue');
  }
  await awaitFreshness(core.store, token ? tokenFreshness(token) : freshness, context.signal);
  const revision = readRevision(core, freshness, token);
  const namespace = storageNamespace(definition, target);
  try {
    const single = filter.name !== undefined && (namespace !== undefined || !definition.namespaced);
    if (single && !token) {
      const item = core.store.get(objectKey(definition, namespace, filter.name!), revision);
      const found = item && (await view(definition, filter, [recordOf(item)]))[0];
      const items = found && filter.matches!(decodeLean(found)) ? [found] : [];
      return { definition, items, revision };
    }
    return await page(core, definition, namespace, revision, request, token?.after, filter);
  } catch (error) {
    if (token && error instanceof StoreError && error.code === 'compacted') throw expiredContinue(token.after);
    throw fromStoreError(error);
  }
}

/** The next page may be requested from another replica, which must first reach the token's revision. */
function tokenFreshness(token: ContinueToken): Freshness {
  return token.revision === -1 ? { kind: 'linearizable' } : { kind: 'not-older-than', revision: token.revision };
}

function readRevision(core: ApiCore, freshness: Freshness, token: ContinueToken | undefined): number {
  if (token) return token.revision === -1 ? core.store.revision : token.revision;
  return freshness.kind === 'exact' ? freshness.revision : core.store.revision;
}

/** Converts the records to the served version if the filter needs it. */
async function view(
  definition: ResourceDefinition,
  { shown }: ObjectFilter,
  records: readonly ObjectRecord[],
): Promise<readonly ObjectRecord[]> {
  return shown ? readableAll(definition, records) : records;
}

async function page(
  core: ApiCore,
  definition: ResourceDefinition,
  namespace: string | undefined,
  revision: number,
  { limit = 0, uncounted }: ListRequest,
  after: string | undefined,
  filter: ObjectFilter,
): Promise<ListedObjects> {
  const { matches } = filter;
  const { key: prefix, end } = collectionRange(definition, namespace);
  // The first key that sorts after `after` is `after` followed by a zero byte.
  const start = after === undefined ? prefix : `${prefix}${after}\0`;
  // With a selector, the number of keys that fill a page is unknown, so the store cannot apply the limit.
  const result = core.store.range({ key: start, end, revision, limit: matches ? 0 : limit, uncounted });
  const items: ObjectRecord[] = [];
  const records = await view(definition, filter, result.items.map(recordOf));
  for (const [index, item] of result.items.entries()) {
    const record = records[index]!;
    if (matches && !matches(decodeLean(record))) continue;
    items.push(record);
    if (limit === 0 || items.length < limit) continue;
    const remainingItemCount = result.count - index - 1;
    if (remainingItemCount === 0) break;
    const token = encodeContinue({ revision, after: item.key.slice(prefix.length) });
    return { definition, items, revision, continue: token, ...(!matches && !uncounted && { remainingItemCount }) };
  }
  return { definition, items, revision };
}
