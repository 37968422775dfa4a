/**
 * Metrics for the allowed and actual unavailable pods of each StatefulSet, with the same names as in
 * kube-controller-manager.
 */
import type { StatefulSet } from '../../api/generated/types/apps-v1.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { mostUnavailable } from './plan.ts';

const labels = ['statefulset_namespace', 'statefulset_name', 'pod_management_policy'];

/** Registers the gauges. `list` is called on every scrape. */
export function tellStatefulSets(list: () => readonly StatefulSet[], signal?: AbortSignal): void {
  const gauge = (name: string, help: string, read: (set: StatefulSet, replicas: number) => number) =>
    metrics.sampled(
      { name: `statefulset_controller_statefulset_${name}`, help, labels, type: 'gauge' },
      () =>
        list().map((set) => {
          const { namespace = '', name: own = '' } = set.metadata ?? {};
          const { podManagementPolicy = 'OrderedReady', replicas = 1 } = set.spec ?? {};
          return [[namespace, own, podManagementPolicy], read(set, replicas)] as const;
        }),
      signal,
    );
  gauge(
    'max_unavailable',
    'Maximum number of pods that a rolling update may make unavailable at a time.',
    mostUnavailable,
  );
  gauge('unavailable_replicas', 'Number of desired pods that are missing or not available.', ({ status }, replicas) =>
    Math.max(0, replicas - (status?.availableReplicas ?? 0)),
  );
}
