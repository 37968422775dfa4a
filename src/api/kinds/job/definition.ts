/** batch/v1 Job. */
import type { TimedCell } from '../../definition.ts';
import type { Job } from '../../generated/types/batch-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { humanDuration } from '../../table/duration.ts';
import { defineKind, fieldAt, statusSubresource } from '../define.ts';
import { workloadColumns } from '../workload/columns.ts';
import { jobStrategy } from './strategy.ts';

const kind = { group: 'batch', version: 'v1', kind: 'Job' } as const;

export const jobDefinition = defineKind({
  ...kind,
  resource: 'jobs',
  namespaced: true,
  categories: ['all'],
  subresources: [statusSubresource(kind)],
  fieldSelectors: { 'status.successful': fieldAt('status.succeeded', '0') },
  orphansByDefault: true,
  strategy: jobStrategy,
  allColumns: [
    nameColumn,
    column<Job>('Status', 'The state of the Job.', printedStatus),
    column<Job>('Completions', 'Succeeded pods out of the required number.', completions),
    column<Job>(
      'Duration',
      'Time from the start of the Job to its completion, or until now if it has not completed.',
      duration,
    ),
    ageColumn,
    ...workloadColumns,
  ],
});

function printedStatus({ metadata, status }: Job): string {
  const has = (type: string) => status?.conditions?.some((one) => one.type === type && one.status === 'True');
  if (has('Complete')) return 'Complete';
  if (has('Failed')) return 'Failed';
  if (metadata?.deletionTimestamp) return 'Terminating';
  return ['Suspended', 'FailureTarget', 'SuccessCriteriaMet'].find(has) ?? 'Running';
}

function completions({ spec, status }: Job): string {
  const succeeded = status?.succeeded ?? 0;
  if (spec?.completions !== undefined) return `${succeeded}/${spec.completions}`;
  const parallelism = spec?.parallelism ?? 0;
  return parallelism > 1 ? `${succeeded}/1 of ${parallelism}` : `${succeeded}/1`;
}

function duration({ status }: Job): string | TimedCell {
  if (!status?.startTime) return '';
  const beganMs = Date.parse(status.startTime);
  if (status.completionTime) return humanDuration(Date.parse(status.completionTime) - beganMs);
  return (nowMs) => humanDuration(nowMs - beganMs);
}
