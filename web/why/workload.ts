/** Why a workload is unhealthy, apart from the state of single pods, and which pods to inspect. Pure. */
import type { KubernetesObject } from '../api/object.ts';
import type { Column, Row } from '../api/table.ts';
import type { Reason, Warning } from './reasons.ts';

const conditionOf = ({ status }: KubernetesObject, type: string, value = 'True') =>
  status?.conditions?.find((one) => one.type === type && one.status === value);

/** Whether the object may be unhealthy. False if its own status shows that there is nothing to explain. */
export function mayBeUnhealthy(kind: string, object: KubernetesObject): boolean {
  const [spec, status] = [Object(object.spec), Object(object.status)];
  if (kind === 'pods') return status.phase !== 'Succeeded' && !conditionOf(object, 'Ready');
  if (kind === 'jobs.batch') {
    if (conditionOf(object, 'Complete') || spec.suspend) return false;
    return status.failed > 0 || (status.ready ?? 0) < Math.max(1, status.active ?? 0);
  }
  if (conditionOf(object, 'ReplicaFailure') || conditionOf(object, 'Progressing', 'False')) return true;
  const wanted = Math.max(spec.replicas ?? 0, status.replicas ?? 0, status.desiredNumberScheduled ?? 0);
  return (status.readyReplicas ?? status.numberReady ?? 0) < wanted;
}

/** Reports a failed Job, or pods that cannot be created. `warnings` are the events of the workload itself. */
export function workloadReasons(kind: string, object: KubernetesObject, warnings: readonly Warning[]): Reason[] {
  const failed = conditionOf(object, 'Failed');
  if (failed) return [{ text: `The Job failed: ${failed.reason}.`, detail: failed.message ?? '' }];
  // Fall back to the latest FailedCreate event, because only Deployments and ReplicaSets report rejected pods in a
  // condition.
  const rejected = warnings.toSorted((a, b) => b.atMs - a.atMs).find(({ reason }) => reason === 'FailedCreate');
  const failure = conditionOf(object, 'ReplicaFailure') ?? (lacksPods(kind, object) ? rejected : undefined);
  return failure ? [{ text: 'Pods cannot be created.', detail: failure.message ?? '' }] : [];
}

/** Reports a stalled rollout. It is a symptom, so it is listed after the causes. */
export function stalledRollout(object: KubernetesObject): Reason[] {
  const stalled = conditionOf(object, 'Progressing', 'False');
  return stalled ? [{ text: 'The rollout has stalled.', detail: stalled.message ?? '' }] : [];
}

function lacksPods(kind: string, object: KubernetesObject): boolean {
  const [spec, status] = [Object(object.spec), Object(object.status)];
  if (kind === 'jobs.batch') return !status.active;
  if (kind === 'daemonsets.apps') return (status.currentNumberScheduled ?? 0) < status.desiredNumberScheduled;
  return (status.replicas ?? 0) < spec.replicas;
}

/** Returns the rows of unready pods that are neither completed nor terminating, with one pod of each status first. */
export function unreadyPods(columns: readonly Column[], rows: readonly Row[]): Row[] {
  const [ready, status] = ['Ready', 'Status'].map((name) => columns.findIndex((column) => column.name === name));
  const unready = rows.filter(({ cells }) => {
    const [count, total] = String(cells[ready!]).split('/');
    return count !== total && cells[status!] !== 'Completed' && cells[status!] !== 'Terminating';
  });
  const firsts = new Set(new Map(unready.toReversed().map((row) => [row.cells[status!], row])).values());
  return [...unready.filter((row) => firsts.has(row)), ...unready.filter((row) => !firsts.has(row))];
}
