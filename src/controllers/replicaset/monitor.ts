/** Shows whether scaling down deletes the youngest pods. The metric has the same name as in kube-controller-manager. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { isReady } from '../shared/pods.ts';

const ratios = metrics.histogram({
  name: 'replicaset_controller_sorting_deletion_age_ratio',
  help: 'Age of a deleted ready pod divided by the age of the youngest ready pod.',
  buckets: [0.25, 0.5, 1, 2, 4, 8],
});

export function observeAges(deleted: readonly Pod[], all: readonly Pod[], nowMs: number): void {
  const ageMs = ({ metadata }: Pod) => Math.max(1, nowMs - Date.parse(metadata?.creationTimestamp ?? '') || 0);
  const youngestMs = all.filter(isReady).reduce((least, pod) => Math.min(least, ageMs(pod)), Number.POSITIVE_INFINITY);
  for (const pod of deleted.filter(isReady)) ratios.with().observe(ageMs(pod) / youngestMs);
}
