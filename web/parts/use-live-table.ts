import { useLayoutEffect, useMemo } from 'preact/hooks';
import { LiveTable, type Source } from '../api/live-table.ts';

/** A table that lives as long as what shows it, and begins anew with another source. `accepts` must not change with time. */
export function useLiveTable(source: Source): LiveTable {
  const { path, labelSelector, fieldSelector } = source;
  const table = useMemo(() => new LiveTable(source), [path, labelSelector, fieldSelector]);
  // Asked for before the page is drawn, not after.
  useLayoutEffect(() => table.start(), [table]);
  return table;
}

/** The same for a source that may be absent. The component renders again whenever the rows change. */
export function useOptionalTable(source: Source | undefined): LiveTable | undefined {
  const { path, labelSelector, fieldSelector } = source ?? {};
  const table = useMemo(() => source && new LiveTable(source), [path, labelSelector, fieldSelector]);
  useLayoutEffect(() => table?.start(), [table]);
  void table?.changes.value;
  return table;
}
