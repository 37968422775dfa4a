/** Building blocks for the columns of server-printed tables. */
import type { Cell, Column, TimedCell } from '../definition.ts';
import type { KubernetesObject } from '../types.ts';
import { ageOf } from './duration.ts';

export interface ColumnOptions {
  readonly type?: Column['type'];
  readonly format?: string;
  /** Defaults to 0. A column with a higher priority is shown only with `-o wide`. */
  readonly priority?: number;
}

/** Builds a column for a kind whose TypeScript type is `T`. */
export function column<T>(
  name: string,
  description: string,
  cell: (object: T) => Cell | TimedCell,
  options: ColumnOptions = {},
): Column {
  return {
    name,
    type: options.type ?? 'string',
    format: options.format ?? '',
    description,
    priority: options.priority ?? 0,
    cell: cell as Column['cell'],
  };
}

export const nameColumn: Column = column<KubernetesObject>(
  'Name',
  'Name of the object, unique among its kind in its namespace.',
  (object) => object.metadata?.name ?? '',
  { format: 'name' },
);

/** The age since creation, such as `5d3h`, or `<unknown>` without a creation timestamp. */
export const ageColumn: Column = column<KubernetesObject>('Age', 'Time since the object was created.', ({ metadata }) =>
  ageOf(metadata?.creationTimestamp),
);

/** Replaces the Age column for kinds that have no dedicated printer in Kubernetes. */
export const createdAtColumn: Column = column<KubernetesObject>(
  'Created At',
  'When it was created.',
  ({ metadata }) => metadata?.creationTimestamp ?? '',
);
