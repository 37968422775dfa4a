/** The server's tables, laid out as kubectl prints them. Pure. */
import type { TypedObject } from '../../api/types.ts';
import type { DiscoveredResource } from '../../client/discovery.ts';
import { renderTable } from '../render-table.ts';
import { typeName } from './results.ts';

/** The fields of a `meta.k8s.io/v1` Table that the CLI uses. */
export interface Table {
  readonly metadata?: { readonly continue?: string };
  readonly columnDefinitions: readonly { readonly name: string; readonly format?: string; readonly priority: number }[];
  readonly rows?: readonly { readonly cells: readonly unknown[]; readonly object?: TypedObject }[];
}

export interface TableOptions {
  readonly output?: string | undefined;
  readonly allNamespaces?: boolean | undefined;
  readonly showLabels?: boolean | undefined;
  /** False for `--no-headers`. */
  readonly headers?: boolean | undefined;
}

export interface ResourceTable {
  readonly resource: DiscoveredResource;
  readonly table: Table;
}

const minCellWidth = 3;

/**
 * Renders the tables as text. Consecutive tables of one resource are merged. With several resources, each name is
 * prefixed with its type.
 */
export function printTables(tables: readonly ResourceTable[], options: TableOptions): string {
  const withType = new Set(tables.map(({ resource }) => resource)).size > 1;
  const blocks: string[][][] = [];
  let previous: DiscoveredResource | undefined;
  let allNamespaces = false;
  for (const entry of tables) {
    // As in kubectl, once a namespaced resource has needed the NAMESPACE column, all later tables have it too.
    allNamespaces ||= options.allNamespaces === true && entry.resource.namespaced;
    const [header, ...rows] = linesOf(entry, withType, { ...options, allNamespaces });
    if (rows.length === 0) continue;
    if (entry.resource !== previous) blocks.push(options.headers === false ? [] : [header!]);
    blocks.at(-1)!.push(...rows);
    previous = entry.resource;
  }
  return blocks.map(renderTable).join(options.headers === false ? '' : '\n');
}

function linesOf({ resource, table }: ResourceTable, withType: boolean, options: TableOptions): string[][] {
  const columns = [...table.columnDefinitions.entries()].filter(
    ([, { priority }]) => options.output === 'wide' || !priority,
  );
  const line = (namespace: string, cells: string[], labels: string) =>
    [...(options.allNamespaces ? [namespace] : []), ...cells, ...(options.showLabels ? [labels] : [])].map((cell) =>
      cell.padEnd(minCellWidth),
    );
  const header = columns.map(([, { name }]) => name.toUpperCase());
  const rows = (table.rows ?? []).map(({ cells, object }) => {
    const texts = columns.map(
      ([index, { format }]) => (withType && format === 'name' ? `${typeName(resource)}/` : '') + cellText(cells[index]),
    );
    const labels = Object.entries(object?.metadata?.labels ?? {}).map(([key, value]) => `${key}=${value}`);
    return line(object?.metadata?.namespace ?? '', texts, labels.sort().join(',') || '<none>');
  });
  return [line('NAMESPACE', header, 'LABELS'), ...rows];
}

/** Cells hold users' text, such as the message of an Event: it must not break the row or control the terminal. */
export function cellText(cell: unknown): string {
  const text = typeof cell === 'object' && cell !== null ? JSON.stringify(cell) : String(cell ?? '');
  return text
    .replace(/[\f\n\r].*/s, '...')
    .replaceAll('\x1b', '^[')
    .replace(/\p{Cc}/gu, ' ');
}
