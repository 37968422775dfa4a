/** The selected rows of a list, by UID, so that a recreated object is not selected. Pure. */
import type { Row } from '../api/table.ts';

/** The selection is limited because each object is named in the confirmation and needs its own request. */
export const maxSelected = 500;

/** Returns the selected rows among `rows`, so rows that a filter hides are not included. */
export function selectedRows(rows: readonly Row[], uids: ReadonlySet<string>): Row[] {
  return uids.size === 0 ? [] : rows.filter(({ uid }) => uid !== undefined && uids.has(uid));
}

/**
 * Selects or deselects `rows[from]` to `rows[to]`, in either order, up to `maxSelected`. UIDs that are not in `rows`
 * are dropped.
 */
export function withRange(
  rows: readonly Row[],
  uids: ReadonlySet<string>,
  [from, to]: readonly [number, number],
  isSelected: boolean,
): Set<string> {
  const next = new Set(selectedRows(rows, uids).map(({ uid }) => uid!));
  for (const { uid } of rows.slice(Math.min(from, to), Math.max(from, to) + 1)) {
    if (uid === undefined) continue;
    if (!isSelected) next.delete(uid);
    else if (next.size < maxSelected) next.add(uid);
  }
  return next;
}
