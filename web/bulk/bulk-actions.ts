/** Actions on several selected rows. Pure. */
import type { Change } from '../api/change.ts';
import { type Kind, pathOf } from '../api/kinds.ts';
import type { Row } from '../api/table.ts';
import { restartable, restartPatch } from '../edit/restart.ts';
import { dataLoss } from '../text/data-loss.ts';

export interface BulkAction {
  readonly title: string;
  /** The past tense of the title. */
  readonly done: string;
  readonly description: string;
  /** The merge patch. Absent for a deletion. */
  readonly patch?: (nowMs: number) => object;
  /** A warning about data loss that the user must acknowledge. */
  readonly loss?: string | undefined;
}

function setSpec(title: string, done: string, spec: object, description: string): BulkAction {
  return { title, done, description, patch: () => ({ spec }) };
}

const restart: BulkAction = {
  title: 'Restart',
  done: 'Restarted',
  description: 'The pods of each selected workload will be replaced according to its update strategy.',
  patch: restartPatch,
};

const byKind: Readonly<Record<string, readonly BulkAction[]>> = {
  nodes: [
    setSpec(
      'Cordon',
      'Cordoned',
      { unschedulable: true },
      'No new pods will be scheduled on the selected nodes. Existing pods keep running.',
    ),
    setSpec(
      'Uncordon',
      'Uncordoned',
      { unschedulable: null },
      'New pods can be scheduled on the selected nodes again.',
    ),
  ],
  'cronjobs.batch': [
    setSpec(
      'Suspend',
      'Suspended',
      { suspend: true },
      'The selected CronJobs will start no new Jobs. Running Jobs continue.',
    ),
    setSpec('Resume', 'Resumed', { suspend: false }, 'The selected CronJobs will start Jobs on schedule again.'),
  ],
};

export function bulkActionsOf({ id, kind }: Pick<Kind, 'id' | 'kind'>): BulkAction[] {
  // Events and metrics have no bulk actions: an event's row represents the object that it is about, and metrics are not
  // stored.
  if (kind === 'Event' || id.endsWith('.metrics.k8s.io')) return [];
  const description =
    id === 'pods'
      ? 'Controllers replace the pods that they manage. Disruption budgets do not apply.'
      : 'The dependents of the selected objects will be deleted too.';
  const remove = { title: 'Delete', done: 'Deleted', description, loss: dataLoss[id] };
  return [...(restartable.has(id) ? [restart] : []), ...(byKind[id] ?? []), remove];
}

export const verbOf = ({ patch }: BulkAction): string => (patch ? 'patch' : 'delete');

/**
 * Builds the request for one row. It includes the UID, so that it fails if the object was recreated after the user
 * selected it.
 */
export function changeOf({ patch }: BulkAction, kind: Kind, { namespace, name, uid }: Row, nowMs: number): Change {
  if (!name || !uid) throw new Error('The object has no name or UID.');
  const path = pathOf(kind, namespace, name);
  if (patch) return { method: 'PATCH', path, type: 'merge', body: { metadata: { uid }, ...patch(nowMs) } };
  return { method: 'DELETE', path, body: { propagationPolicy: 'Background', preconditions: { uid } } };
}
