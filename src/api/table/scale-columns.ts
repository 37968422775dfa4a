/** The table columns of Scale, which is not a stored kind and so has no resource definition. */
import type { Column } from '../definition.ts';
import type { Scale } from '../generated/types/autoscaling-v1.ts';
import { ageColumn, column, nameColumn } from './column.ts';

export const scaleColumns: readonly Column[] = [
  nameColumn,
  column<Scale>('Desired', 'How many there shall be.', ({ spec }) => spec?.replicas ?? 0, { type: 'integer' }),
  column<Scale>('Available', 'How many there are.', ({ status }) => status?.replicas ?? 0, { type: 'integer' }),
  ageColumn,
];
