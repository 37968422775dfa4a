/** apps/v1 DaemonSet. */
import type { DaemonSet, DaemonSetStatus } from '../../generated/types/apps-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { formatLabels } from '../../table/format.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { workloadColumns } from '../workload/columns.ts';
import { daemonSetStrategy } from './strategy.ts';

const kind = { group: 'apps', version: 'v1', kind: 'DaemonSet' } as const;

function counter(name: string, description: string, field: keyof DaemonSetStatus) {
  return column<DaemonSet>(name, description, ({ status }) => Number(status?.[field] ?? 0), { type: 'integer' });
}

export const daemonSetDefinition = defineKind({
  ...kind,
  resource: 'daemonsets',
  namespaced: true,
  shortNames: ['ds'],
  categories: ['all'],
  subresources: [statusSubresource(kind)],
  strategy: daemonSetStrategy,
  allColumns: [
    nameColumn,
    counter('Desired', 'The number of nodes that should run the daemon pod.', 'desiredNumberScheduled'),
    counter('Current', 'The number of nodes that should run the daemon pod and have one.', 'currentNumberScheduled'),
    counter('Ready', 'The number of nodes whose daemon pod is ready.', 'numberReady'),
    counter('Up-to-date', 'The number of nodes whose daemon pod uses the current template.', 'updatedNumberScheduled'),
    counter(
      'Available',
      'The number of nodes whose daemon pod has been ready for at least minReadySeconds.',
      'numberAvailable',
    ),
    column<DaemonSet>('Node Selector', 'The labels that a node must have to run the daemon pod.', ({ spec }) =>
      formatLabels(spec?.template?.spec?.nodeSelector),
    ),
    ageColumn,
    ...workloadColumns,
  ],
});
