/** The columns of `kubectl get deployments`. */
import type { Deployment } from '../../generated/types/apps-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { workloadColumns } from '../workload/columns.ts';

export const deploymentColumns = [
  nameColumn,
  column<Deployment>(
    'Ready',
    'Ready pods out of the desired number.',
    ({ spec, status }) => `${status?.readyReplicas ?? 0}/${spec?.replicas ?? 0}`,
  ),
  column<Deployment>(
    'Up-to-date',
    'The number of pods that use the current template.',
    ({ status }) => status?.updatedReplicas ?? 0,
  ),
  column<Deployment>(
    'Available',
    'The number of pods that have been ready for at least minReadySeconds.',
    ({ status }) => status?.availableReplicas ?? 0,
  ),
  ageColumn,
  ...workloadColumns,
];
