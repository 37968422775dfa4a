import { getJson } from '../api/call.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import type { LiveTable } from '../api/live-table.ts';
import { mayList } from '../api/rights.ts';
import { usePolled } from '../parts/use-polled.ts';
import { type PodMetrics, type PodUsage, readUsage } from './usage.ts';

export interface PodSelection {
  /** Empty for all namespaces. */
  readonly namespace: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** The polling interval. The metrics API has no watch, and masters cache each measurement for this long. */
const pollMs = 10_000;
/** The metrics API has no paging, so usage is not shown for larger lists. */
export const maxPodsWithUsage = 2_000;
const none: PodUsage = new Map();

export function isTooLargeForUsage(table: LiveTable): boolean {
  void table.changes.value;
  return table.rows.length + table.missing.value > maxPodsWithUsage;
}

/**
 * Polls the usage of the selected pods. Returns undefined without a selection, or if pod metrics are not served or the
 * user may not list them.
 */
export function useUsage(selection: PodSelection | undefined, isPaused = false): PodUsage | undefined {
  const { namespace = '', labelSelector = '', fieldSelector = '' } = selection ?? {};
  const kind = kindById('pods.metrics.k8s.io');
  const isAllowed = selection !== undefined && kind !== undefined && mayList(kind, namespace);
  const path =
    isAllowed && !isPaused ? `${pathOf(kind, namespace)}?${new URLSearchParams({ labelSelector, fieldSelector })}` : '';
  const ask = async () => {
    if (!path) return none;
    // On failure, show no usage: an old measurement would look like a current one.
    const { items } = await getJson<{ items?: PodMetrics[] }>(path).catch(() => ({ items: [] }));
    return readUsage(items ?? []);
  };
  const usage = usePolled(ask, pollMs, undefined, path).value;
  return isAllowed ? (usage ?? none) : undefined;
}

/**
 * Returns the usage for a pod list, or undefined if the list is too large or usage is unavailable. Polling waits for
 * the first page, which reveals the list's length.
 */
export function useTableUsage(table: LiveTable, selection: PodSelection | undefined): PodUsage | undefined {
  const isTooLarge = selection !== undefined && isTooLargeForUsage(table);
  return useUsage(isTooLarge ? undefined : selection, table.state.value === 'loading');
}
