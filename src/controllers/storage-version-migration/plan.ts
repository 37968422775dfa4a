/** Computes the conditions of a StorageVersionMigration, and of the CustomResourceDefinition that it migrates. Pure. */
import type {
  CustomResourceDefinition,
  CustomResourceDefinitionStatus,
} from '../../api/generated/types/apiextensions-v1.ts';
import type { Condition } from '../../api/generated/types/meta-v1.ts';
import type { StorageVersionMigration } from '../../api/generated/types/storagemigration-v1.ts';
import { isConditionTrue } from '../../api/meta/conditions.ts';
import { withCondition } from '../shared/conditions.ts';

export type Migration = StorageVersionMigration;
type Status = NonNullable<Migration['status']>;

export interface Outcome {
  readonly type: 'Succeeded' | 'Failed';
  readonly message: string;
}

/**
 * Messages are truncated to this length, because they may quote webhook errors and the API limits a condition's
 * message.
 */
const maxMessageLength = 2_048;
const definitionCondition = 'StorageMigrating';

/**
 * Returns the migrated resource as `RESOURCE.GROUP`, or as `RESOURCE` in the core group. For a custom resource, this is
 * also the name of its definition.
 */
export function targetOf({ spec }: Migration): string {
  return [spec?.resource?.resource, spec?.resource?.group].filter(Boolean).join('.');
}

export function isRunning({ status }: Migration): boolean {
  return isConditionTrue(status?.conditions, 'Running');
}

export function hasEnded({ status }: Migration): boolean {
  return isConditionTrue(status?.conditions, 'Succeeded') || isConditionTrue(status?.conditions, 'Failed');
}

/**
 * Returns the migration that may run. Migrations of one resource run one at a time: a running one first, then the
 * oldest.
 */
export function nextToRun(migrations: readonly Migration[]): Migration | undefined {
  const order = (one: Migration) =>
    `${isRunning(one) ? 0 : 1} ${one.metadata?.creationTimestamp} ${one.metadata?.name}`;
  return migrations.filter((one) => isRunning(one) || !hasEnded(one)).sort((a, b) => (order(a) < order(b) ? -1 : 1))[0];
}

export function runningStatus(migration: Migration, detail: string, nowMs: number): Status {
  const message = `The migration is running${detail}`;
  return statusWith(migration, { type: 'Running', status: 'True', reason: 'MigrationRunning', message }, nowMs);
}

/** Returns the final status of a migration. Without an outcome, it only sets `Running` to False. */
export function endedStatus(migration: Migration, outcome: Outcome | undefined, nowMs: number): Status {
  const stopped = { type: 'Running', status: 'False', reason: 'MigrationCompleted', message: 'Migration completed' };
  const status = statusWith(migration, stopped, nowMs);
  if (!outcome) return status;
  const condition = { ...outcome, status: 'True', reason: `StorageVersionMigration${outcome.type}` };
  return statusWith({ status }, condition, nowMs);
}

function statusWith({ status }: Migration, condition: Omit<Condition, 'lastTransitionTime'>, nowMs: number): Status {
  const message = condition.message.slice(0, maxMessageLength);
  return { ...status, conditions: withCondition<Condition>(status?.conditions, { ...condition, message }, nowMs) };
}

/**
 * Returns a reason to refuse the migration if the storage version is not served and there is no conversion webhook,
 * because a rewrite could then drop fields. Otherwise returns undefined.
 */
export function refusalOf({ spec }: CustomResourceDefinition): string | undefined {
  const storage = spec.versions.find((version) => version.storage);
  if (storage?.served || spec.conversion?.strategy === 'Webhook') return undefined;
  return (
    `the storage version ${storage?.name} is not served, and a rewrite through another version would drop the fields ` +
    'that only the storage version has: set served to true, and create a new migration'
  );
}

const runningMessage = (migration: string) => `Migration ${migration} is running`;

/**
 * Returns the definition's status at the start of a migration. Its StorageMigrating condition records the definition's
 * generation.
 */
export function definitionAtStart(
  definition: CustomResourceDefinition,
  migration: string,
  nowMs: number,
): CustomResourceDefinitionStatus {
  const state = { status: 'True', reason: 'MigrationRunning', message: runningMessage(migration) };
  return { conditions: definitionConditions(definition, state, nowMs) };
}

/** The definition's condition, if it says that this migration is running. */
export function startOf({ status }: CustomResourceDefinition, migration: string) {
  return status?.conditions?.find(
    (one) => one.type === definitionCondition && one.status === 'True' && one.message === runningMessage(migration),
  );
}

/**
 * Returns the definition's status at the end of a migration, or undefined if its condition does not say that this
 * migration is running. Old versions are removed from `storedVersions` only if the migration succeeded and the spec did
 * not change meanwhile; otherwise some objects may still be stored in them.
 */
export function definitionAtEnd(
  definition: CustomResourceDefinition,
  migration: string,
  hasSucceeded: boolean,
  nowMs: number,
): CustomResourceDefinitionStatus | undefined {
  const start = startOf(definition, migration);
  if (!start) return undefined;
  const ended = (reason: string, message: string) => ({
    conditions: definitionConditions(definition, { status: 'False', reason, message }, nowMs),
  });
  if (!hasSucceeded) return ended('MigrationFailed', 'The migration has failed');
  if (start.observedGeneration !== definition.metadata?.generation) {
    const message =
      'The migration has succeeded but the stored versions have not been updated due to a generation mismatch';
    return ended('MigrationSucceeded', message);
  }
  return {
    ...ended('MigrationSucceeded', 'The migration has succeeded and the stored versions have been updated'),
    storedVersions: definition.spec.versions.filter(({ storage }) => storage).map(({ name }) => name),
  };
}

function definitionConditions(
  { metadata, status }: CustomResourceDefinition,
  state: { readonly status: string; readonly reason: string; readonly message: string },
  nowMs: number,
) {
  const condition = { type: definitionCondition, ...state, observedGeneration: metadata?.generation };
  return withCondition(status?.conditions, condition, nowMs);
}
