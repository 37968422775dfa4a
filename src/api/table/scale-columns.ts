/** The table columns of Scale, which is not a stored kind and so has no resource definition. */
import type { Column } from '../definition.ts';
import type { Scale } from '../generated/types/autoscaling-v1.ts';
import { ageColumn, column, nameColumn } from './column.ts';

export const scaleColumns: readonly Column[] = [
  nameColumn,
  column<Scale>('Desired', 'The desired number of replicas.', ({ spec }) => spec?.replicas ?? 0, { type: 'integer' }),
  column<Scale>('Available', 'The current number of replicas.', ({ status }) => status?.replicas ?? 0, {
    type: 'integer',
  }),
  ageColumn,
];
