/** Filters and sorts the rows of a list. */
import type { Column, Row } from '../api/table.ts';
import { type SortKey, sortKeys } from './sort-keys.ts';

export interface Selection {
  /** A row matches if it contains every word. */
  readonly find: string;
  /** The sort order, in the format of `ListRoute.sort`. */
  readonly sort: string;
}

/** Without a filter or sort order, returns `rows` itself, to avoid copying up to 100,000 rows. */
export function selectRows(
  rows: readonly Row[],
  columns: readonly Column[],
  { find, sort }: Selection,
): readonly Row[] {
  const wanted = find.toLowerCase().split(/\s+/).filter(Boolean);
  const found = wanted.length > 0 ? rows.filter(({ text }) => wanted.every((word) => text.includes(word))) : rows;
  const descending = sort.startsWith('-');
  const name = descending ? sort.slice(1) : sort;
  const column = columns.findIndex((one) => one.name === name);
  if (column < 0) return found;
  const sign = descending ? -1 : 1;
  const keys = sortKeys(found.map(({ cells }) => cells[column]));
  const ranked = found.map((row, index) => ({ row, key: keys[index] }));
  ranked.sort((a, b) => compare(a.key, b.key, sign) || (a.row.key < b.row.key ? -1 : 1));
  return ranked.map(({ row }) => row);
}

/** Cells without a value come last in both directions. */
function compare(a: SortKey, b: SortKey, sign: number): number {
  if (a === b) return 0;
  if (a === undefined || b === undefined) return a === undefined ? 1 : -1;
  return a < b ? -sign : sign;
}
