import type { TypedObject } from '../../api/types.ts';
import { annotationOf, type Inventory, type MigrationOptions, marks } from '../model.ts';
import type { Findings } from './findings.ts';
import type { SourceRecord } from './record.ts';

/** The shared inputs of the planning steps, and the collector of the plan's findings. */
export interface PlanContext {
  readonly source: Inventory;
  readonly target: Inventory;
  readonly options: MigrationOptions;
  readonly record: SourceRecord;
  readonly findings: Findings;
}

/** Whether the target's object is marked as a copy from this source cluster. */
export function isOurs(object: TypedObject | undefined, source: Pick<Inventory, 'id'>): boolean {
  return annotationOf(object, marks.source) === source.id;
}
