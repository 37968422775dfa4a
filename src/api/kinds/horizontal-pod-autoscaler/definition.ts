/** autoscaling/v2 HorizontalPodAutoscaler: the stored form of all its versions. */
import type { HorizontalPodAutoscaler } from '../../generated/types/autoscaling-v2.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { unset } from '../../table/format.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { formatMetrics } from './printed-metrics.ts';
import { horizontalPodAutoscalerStrategy } from './strategy.ts';

const kind = { group: 'autoscaling', version: 'v2', kind: 'HorizontalPodAutoscaler' } as const;

export const horizontalPodAutoscalerDefinition = defineKind({
  ...kind,
  resource: 'horizontalpodautoscalers',
  namespaced: true,
  shortNames: ['hpa'],
  categories: ['all'],
  subresources: [statusSubresource(kind)],
  strategy: horizontalPodAutoscalerStrategy,
  allColumns: [
    nameColumn,
    column<HorizontalPodAutoscaler>('Reference', 'The object that the autoscaler scales.', ({ spec }) => {
      const { kind = '', name = '' } = spec?.scaleTargetRef ?? {};
      return `${kind}/${name}`;
    }),
    column<HorizontalPodAutoscaler>('Targets', 'The current and target values of the metrics.', ({ spec, status }) =>
      formatMetrics(spec?.metrics, status?.currentMetrics ?? []),
    ),
    column<HorizontalPodAutoscaler>('MinPods', 'The minimum number of replicas.', ({ spec }) =>
      String(spec?.minReplicas ?? unset),
    ),
    column<HorizontalPodAutoscaler>('MaxPods', 'The maximum number of replicas.', ({ spec }) => spec?.maxReplicas ?? 0),
    column<HorizontalPodAutoscaler>(
      'Replicas',
      'The current number of replicas.',
      ({ status }) => status?.currentReplicas ?? 0,
    ),
    ageColumn,
  ],
});
