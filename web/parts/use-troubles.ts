import { useLayoutEffect, useMemo } from 'preact/hooks';
import type { Glance } from '../api/cluster.ts';
import { kindById, kinds, pathOf } from '../api/kinds.ts';
import { LiveTable } from '../api/live-table.ts';
import { mayList } from '../api/rights.ts';
import { nowMs } from '../text/now.ts';
import { type Trouble, troublesOf } from '../text/troubles.ts';

const workloadKinds = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'];

/** Returns the tables in which problems are found, keyed by kind ID, for the kinds that the user may list. */
export function tablesOfTroubles(namespace: string): ReadonlyMap<string, LiveTable> {
  const open = (id: string, fieldSelector = '') => {
    const kind = kindById(id);
    return kind && mayList(kind, namespace)
      ? [[id, new LiveTable({ path: pathOf(kind, namespace), fieldSelector })] as const]
      : [];
  };
  return new Map([...workloadKinds.flatMap((id) => open(id)), ...open('events', 'type=Warning')]);
}

/**
 * Tracks the problems in one namespace, or in all. Returns undefined until `glance` is loaded and each table has its
 * first page or has failed.
 */
export function useTroubles(namespace: string, glance: Glance | undefined): readonly Trouble[] | undefined {
  const tables = useMemo(() => tablesOfTroubles(namespace), [namespace]);
  // A layout effect starts the requests before the page is painted.
  useLayoutEffect(() => {
    const ends = [...tables.values()].map((table) => table.start());
    return () => {
      for (const end of ends) end();
    };
  }, [tables]);

  const isKnown = [...tables.values()].every((table) => table.state.value !== 'loading');
  if (!glance || !isKnown) return undefined;
  const rowsOf = (id: string) => {
    const table = tables.get(id);
    // Reading `changes` subscribes the component to the table.
    return table && table.changes.value >= 0
      ? { columns: table.columns.value, rows: table.rows }
      : { columns: [], rows: [] };
  };
  return troublesOf({
    glance,
    workloads: Object.fromEntries(workloadKinds.map((id) => [id, rowsOf(id)])),
    warnings: rowsOf('events'),
    kinds: kinds.value.filter((kind) => mayList(kind, namespace)),
    nowMs: nowMs.value,
  });
}
