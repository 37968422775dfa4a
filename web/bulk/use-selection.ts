import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import type { Row } from '../api/table.ts';
import { maxSelected, selectedRows, withRange } from './selection.ts';

export interface RowSelection {
  readonly rows: readonly Row[];
  /** True if no further row can be selected. */
  readonly isFull: boolean;
  readonly has: (row: Row) => boolean;
  /** Toggles the row. With `isRange`, the rows between it and the row that was toggled last get the same new state. */
  readonly toggle: (index: number, isRange?: boolean) => void;
  readonly add: (from: number, to: number) => void;
  readonly selectAll: () => void;
  readonly clear: () => void;
}

/** `rows` may be modified in place; `changes` is incremented when it is. */
export function useSelection(rows: readonly Row[], changes: number): RowSelection {
  const uids = useSignal<ReadonlySet<string>>(new Set());
  const anchor = useRef('');
  const selected = useMemo(() => selectedRows(rows, uids.value), [rows, changes, uids.value]);
  const has = ({ uid = '' }: Row) => uids.value.has(uid);
  const set = (from: number, to: number, isSelected: boolean) => {
    uids.value = withRange(rows, uids.value, [from, to], isSelected);
  };
  return {
    rows: selected,
    isFull: selected.length >= Math.min(rows.length, maxSelected),
    has,
    toggle(index, isRange = false) {
      const row = rows[index];
      if (!row) return;
      const from = isRange ? rows.findIndex(({ key }) => key === anchor.current) : -1;
      anchor.current = row.key;
      set(from < 0 ? index : from, index, !has(row));
    },
    add: (from, to) => set(from, to, true),
    selectAll: () => set(0, rows.length - 1, true),
    clear: () => (uids.value = new Set()),
  };
}
