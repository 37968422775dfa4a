import { useLayoutEffect, useMemo } from 'preact/hooks';
import { LiveTable, type Source } from '../api/live-table.ts';

/**
 * Returns a table that is live while the component is mounted, and restarts when the path or a selector changes.
 * `source.accepts` must not change.
 */
export function useLiveTable(source: Source): LiveTable {
  const { path, labelSelector, fieldSelector } = source;
  const table = useMemo(() => new LiveTable(source), [path, labelSelector, fieldSelector]);
  // A layout effect starts the request before the page is painted.
  useLayoutEffect(() => table.start(), [table]);
  return table;
}

/** Like `useLiveTable`, for a source that may be absent. The component renders again whenever the rows change. */
export function useOptionalTable(source: Source | undefined): LiveTable | undefined {
  const { path, labelSelector, fieldSelector } = source ?? {};
  const table = useMemo(() => source && new LiveTable(source), [path, labelSelector, fieldSelector]);
  useLayoutEffect(() => table?.start(), [table]);
  void table?.changes.value;
  return table;
}
