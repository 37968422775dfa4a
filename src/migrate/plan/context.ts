import type { TypedObject } from '../../api/types.ts';
import { annotationOf, type Inventory, type MigrationOptions, marks } from '../model.ts';
import type { Findings } from './findings.ts';
import type { SourceRecord } from './record.ts';

/** The inputs that every part of the plan reads, and the collector of the plan's findings. */
export interface PlanContext {
  readonly source: Inventory;
  readonly target: Inventory;
  readonly options: MigrationOptions;
  readonly record: SourceRecord;
  readonly findings: Findings;
}

/** Whether a migration from this source created the target's object. */
export function isOurs(object: TypedObject | undefined, source: Pick<Inventory, 'id'>): boolean {
  return annotationOf(object, marks.source) === source.id;
}
