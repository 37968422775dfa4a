/** `trimast get` of the earlier releases: one resource type, printed as the server sends it. */
import type { TypedObject } from '../../api/types.ts';
import { listQuery, resourcePath } from '../../client/paths.ts';
import { writeYaml } from '../../lib/yaml/index.ts';
import { withSession } from '../api/api-session.ts';
import { cellText, type Table } from '../api/print-table.ts';
import { resolveQueries } from '../api/selection.ts';
import { type GetOptions, get, tableAccept, withoutIgnoredSelector } from '../commands/get.ts';
import { renderTable } from '../render-table.ts';
import type { EarlierRelease } from './release.ts';

export async function getAsReleased(
  release: EarlierRelease,
  typed: string | undefined,
  names: readonly string[],
  given: GetOptions,
): Promise<void> {
  const isSingleType = typed !== undefined && typed !== 'all' && !typed.includes(',');
  if (!isSingleType || names.length > (typed.includes('/') ? 0 : 1) || given.output === 'name')
    return get(typed, names, given);
  await withSession(given, async (session) => {
    const options = withoutIgnoredSelector(session, [typed, ...names], given);
    for (const { resource, namespace, name } of await resolveQueries(session, [typed, ...names], options)) {
      const path = `${resourcePath(resource, namespace, name)}?${listQuery({ labelSelector: options.selector })}`;
      if (options.output === 'json' || options.output === 'yaml') {
        const body = JSON.parse(await session.client.raw(path));
        const value = name === undefined ? withTypedItems(body, resource.kind) : body;
        if (options.output === 'json') process.stdout.write(`${JSON.stringify(value, undefined, 2)}\n`);
        else process.stdout.write(writeYaml(value, release === 'faf274d' ? { indentSeq: true, lineWidth: 80 } : {}));
      } else process.stdout.write(printTable(JSON.parse(await session.client.raw(path, tableAccept)), options));
    }
  });
}

function withTypedItems(list: TypedObject & { items: TypedObject[] }, kind: string): object {
  return {
    ...list,
    items: list.items.map((item) => (item.kind ? item : { apiVersion: list.apiVersion, kind, ...item })),
  };
}

function printTable({ columnDefinitions, rows = [] }: Table, { output, allNamespaces }: GetOptions): string {
  if (rows.length === 0) return 'No resources found.\n';
  const columns = [...columnDefinitions.entries()].filter(([, { priority }]) => output === 'wide' || !priority);
  const lines = [
    ['NAMESPACE', ...columns.map(([, { name }]) => name.toUpperCase())],
    ...rows.map(({ cells, object }) => [
      object?.metadata?.namespace ?? '',
      ...columns.map(([index]) => cellText(cells[index])),
    ]),
  ];
  return renderTable(allNamespaces ? lines : lines.map((line) => line.slice(1)));
}
