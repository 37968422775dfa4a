/** `trimast get`: prints server-rendered tables or objects, as `kubectl get` does. */
import { isRecord } from '../../api/patch/merge-patch.ts';
import { isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { listQuery, resourcePath } from '../../client/paths.ts';
import { writeYaml } from '../../lib/yaml/index.ts';
import { type ApiSession, withSession } from '../api/api-session.ts';
import { printTables, type ResourceTable, type Table, type TableOptions } from '../api/print-table.ts';
import { Failures, typeName } from '../api/results.ts';
import { listWithVersion, pageSize, type Query, resolveQueries, type SelectionOptions } from '../api/selection.ts';
import { usageError } from '../usage-error.ts';

export const tableAccept = 'application/json;as=Table;v=v1;g=meta.k8s.io';

export interface GetOptions extends SelectionOptions, TableOptions {
  readonly ignoreNotFound?: boolean | undefined;
  readonly showManagedFields?: boolean | undefined;
}

export async function get(
  typed: string | undefined,
  names: string | readonly string[] | undefined,
  options: GetOptions,
): Promise<void> {
  const { output = 'wide', showLabels, showManagedFields, ignoreNotFound } = options;
  if (!['wide', 'json', 'yaml', 'name'].includes(output))
    throw usageError(`--output ${output}: expected wide, json, yaml or name`);
  if (showLabels && output !== 'wide') throw usageError(`--show-labels cannot be used with -o ${output}`);
  if (showManagedFields && output !== 'json' && output !== 'yaml')
    throw usageError('--show-managed-fields needs -o json or -o yaml');
  await withSession(options, async (session) => {
    const args = [typed ?? [], names ?? []].flat();
    const queries = await resolveQueries(session, args, withoutIgnoredSelector(session, args, options));
    const failures = new Failures();
    const fetchAll = async <T>(fetch: (query: Query) => Promise<T[]>): Promise<T[]> => {
      const results: T[][] = [];
      const orNothing = (error: unknown) =>
        ignoreNotFound && isReason(error, 'NotFound') ? [] : Promise.reject(error);
      for (const query of queries) results.push((await failures.attempt(() => fetch(query).catch(orNothing))) ?? []);
      return results.flat();
    };
    if (output === 'wide') {
      const text = printTables(await fetchAll((query) => fetchTables(session, query, options)), options);
      if (text !== '') process.stdout.write(text);
      else if (failures.count === 0 && !ignoreNotFound) process.stderr.write(nothingFound(queries));
    } else if (output === 'name') {
      const lines = await fetchAll(async (query) =>
        (await fetchObjects(session, query, options)).items.map(
          (one) => `${typeName(query.resource)}/${one.metadata?.name}\n`,
        ),
      );
      process.stdout.write(lines.join(''));
    } else {
      const lists = await fetchAll(async (query) => [await fetchObjects(session, query, options)]);
      const objects = lists.flatMap(({ items }) => items);
      // Sets the resourceVersion of a single list, so that scripts can start a watch from it. kubectl leaves it empty.
      const resourceVersion = (queries.length === 1 && lists[0]?.resourceVersion) || '';
      const isSingle = queries.length === 1 && queries[0]!.name !== undefined;
      if (objects.length > 0 || !(isSingle || ignoreNotFound))
        process.stdout.write(serialize(objects, isSingle, resourceVersion, options));
    }
    failures.throwIfAny();
  });
}

/**
 * Drops `--selector`, with a warning, if the arguments name one object, because released scripts pass both. `-o name`
 * still refuses it: that output is usually passed on to a command that changes the objects.
 */
export function withoutIgnoredSelector(session: ApiSession, args: readonly string[], options: GetOptions): GetOptions {
  const namesOneObject = /^[^/,]+\/[^/]+$/.test(args.join('/'));
  if (!options.selector || !namesOneObject || options.output === 'name') return options;
  session.warn('--selector is ignored, because an object is named');
  return { ...options, selector: undefined };
}

function nothingFound(queries: readonly Query[]): string {
  const isNamespaced = queries.every(({ namespace }) => namespace !== undefined);
  return `No resources found${isNamespaced ? ` in ${queries[0]!.namespace} namespace.` : ''}\n`;
}

async function fetchObjects(
  session: ApiSession,
  query: Query,
  options: GetOptions,
): Promise<{ readonly items: TypedObject[]; readonly resourceVersion?: string }> {
  const { resource, namespace, name } = query;
  if (name === undefined) return listWithVersion(session, query, options);
  return { items: [await session.request('GET', resourcePath(resource, namespace, name))] };
}

/** Returns one table per page. */
async function fetchTables(session: ApiSession, query: Query, options: GetOptions): Promise<ResourceTable[]> {
  const { resource, namespace, name } = query;
  const { selector: labelSelector, fieldSelector } = options;
  const tables: ResourceTable[] = [];
  let next: string | undefined;
  do {
    const search =
      name === undefined ? `?${listQuery({ labelSelector, fieldSelector, limit: pageSize, continue: next })}` : '';
    const table = JSON.parse(
      await session.client.raw(resourcePath(resource, namespace, name) + search, tableAccept),
    ) as Table;
    tables.push({ resource, table });
    next = table.metadata?.continue;
  } while (next);
  return tables;
}

function serialize(
  objects: readonly TypedObject[],
  isSingle: boolean,
  resourceVersion: string,
  options: GetOptions,
): string {
  const items = objects.map((object) => {
    const { managedFields: _, ...metadata } = object.metadata ?? {};
    return options.showManagedFields ? object : { ...object, metadata };
  });
  const list = { apiVersion: 'v1', kind: 'List', items, metadata: { resourceVersion } };
  const value = withSortedKeys(isSingle ? items[0] : list);
  return options.output === 'yaml' ? writeYaml(value) : `${JSON.stringify(value, undefined, 4)}\n`;
}

function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (!isRecord(value)) return value;
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])]));
}
