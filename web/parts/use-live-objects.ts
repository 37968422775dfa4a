import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { getJson } from '../api/call.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import { persist } from '../api/persist.ts';
import { mayList } from '../api/rights.ts';
import { seeSentAlong } from '../api/sent-along.ts';
import { useOptionalTable } from './use-live-table.ts';
import { useThrottled } from './use-throttled.ts';

const refreshMs = 2_000;

/** Returns the API path of the kind's list, or undefined if the cluster lacks the kind or the user may not list it. */
export function listPath(id: string, namespace: string): string | undefined {
  const kind = kindById(id);
  return kind && mayList(kind, namespace) ? pathOf(kind, namespace) : undefined;
}

/**
 * Returns the full objects of a small collection, and fetches them again when it changes. Returns undefined until the
 * first response, and an empty list if `path` is undefined.
 */
export function useLiveObjects<T>(path: string | undefined, fieldSelector = ''): readonly T[] | undefined {
  const url = path && (fieldSelector ? `${path}?${new URLSearchParams({ fieldSelector })}` : path);
  const items = useSignal(url ? seeSentAlong<{ items: T[] }>(url)?.items : undefined);
  const table = useOptionalTable(path ? { path, fieldSelector } : undefined);
  const changes = useThrottled(table?.changes.value, refreshMs);
  useEffect(() => {
    if (!url) return;
    const ending = new AbortController();
    const { signal } = ending;
    persist(() => getJson<{ items: T[] }>(url, { signal }), undefined, signal).then(
      (list) => (items.value = list.items),
      () => {
        // Show an empty list if the server rejects the request, as when the kind or the user's permission has been
        // removed.
        if (!signal.aborted) items.value = [];
      },
    );
    return () => ending.abort();
  }, [url, changes]);
  return url ? items.value : [];
}
