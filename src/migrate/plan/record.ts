/**
 * Records the state that the source's workloads had before the user stopped them for the copy, so that the target can
 * restore it.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { claimType, cronJobType, type Inventory, idOf } from '../model.ts';
import { scalableTypes, specOf } from './workloads.ts';

/** Keyed by the IDs of the source's objects. */
export interface SourceRecord {
  /**
   * Each workload's last non-zero replica count that a migration run has seen. A Deployment's ReplicaSets are not
   * recorded.
   */
  readonly replicas: Readonly<Record<string, number>>;
  readonly activeCronJobs: Readonly<Record<string, true>>;
  /** For each claim, the node of the last pod that a migration run has seen using it. */
  readonly claimNodes: Readonly<Record<string, string>>;
}

export const emptyRecord: SourceRecord = { replicas: {}, activeCronJobs: {}, claimNodes: {} };

export function updateRecord(earlier: SourceRecord, source: Inventory): SourceRecord {
  const surviving = <T>(entries: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(entries).filter(([id]) => source.get(id) || source.unreadable.size > 0));
  const replicas = surviving(earlier.replicas);
  const activeCronJobs = surviving(earlier.activeCronJobs);
  const claimNodes = surviving(earlier.claimNodes);
  for (const item of scalableTypes.flatMap((type) => source.ofType(type))) {
    const count = specOf(item.object).replicas;
    if (count && source.controllerOf(item)?.type !== 'deployments.apps') replicas[item.id] = count;
  }
  for (const { id, object } of source.ofType(cronJobType)) if (!specOf(object).suspend) activeCronJobs[id] = true;
  for (const pod of source.objects<Pod>('pods')) {
    const node = pod.spec?.nodeName;
    if (node) for (const claim of claimNames(pod)) claimNodes[idOf(claimType, pod.metadata?.namespace, claim)] = node;
  }
  return { replicas, activeCronJobs, claimNodes };
}
