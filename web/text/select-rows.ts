/** Which rows are shown, in which order. */
import type { Column, Row } from '../api/table.ts';
import { type SortKey, sortKeys } from './sort-keys.ts';

export interface Selection {
  /** Every word has to be somewhere in a row. */
  readonly find: string;
  /** As in the address. */
  readonly sort: string;
}

/** The rows themselves where nothing is asked for: 100,000 are not copied for nothing. */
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
