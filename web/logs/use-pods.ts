import { type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { getJson } from '../api/call.ts';
import { type Kind, pathOf } from '../api/kinds.ts';
import { persist } from '../api/persist.ts';
import { useLiveTable } from '../parts/use-live-table.ts';
import type { Related } from '../text/related.ts';
import type { Pod } from './attempts.ts';

/** The maximum number of pods that are listed for a workload's log page. */
const mostPods = 500;

export interface PodsProps {
  readonly pods: Kind;
  readonly namespace: string;
  readonly related: Related;
  /** The workload's UID. If `related.owned` is set, only the pods that it owns are kept. */
  readonly uid: string;
}

/** Tracks up to {@link mostPods} of a workload's pods. The value is undefined until they are loaded. */
export function usePods({ pods: kind, namespace, related, uid }: PodsProps): Signal<readonly Pod[] | undefined> {
  const pods = useSignal<readonly Pod[] | undefined>(undefined);
  const { labelSelector = '', owned } = related;
  const path = pathOf(kind, namespace);
  const table = useLiveTable({ path, labelSelector });
  const changes = table.changes.value;
  const isListed = table.state.value !== 'loading';
  useEffect(() => {
    if (!isListed) return;
    const over = new AbortController();
    const query = new URLSearchParams({ labelSelector, limit: String(mostPods) });
    const ask = () => getJson<{ items: Pod[] }>(`${path}?${query}`, { signal: over.signal });
    persist(ask, undefined, over.signal).then(
      ({ items }) => {
        pods.value = items.filter(
          ({ metadata }) => !owned || metadata.ownerReferences?.some((owner) => owner.uid === uid),
        );
      },
      // Ignore the error: the next change triggers another request.
      () => undefined,
    );
    return () => over.abort();
  }, [changes, isListed]);
  return pods;
}
