/** Status validation for workload controllers: no count is negative, and no partial count exceeds the total. */
import type { FieldError } from '../../definition.ts';
import { fieldInvalid } from '../../meta/field-error.ts';
import { notNegativeFields } from '../checks.ts';

type Counts = Readonly<Record<string, unknown>>;

/**
 * No count may be negative, the counts named in `parts` may not exceed `status.replicas`, and available replicas may
 * not exceed ready ones.
 */
export function validateReplicaCounts(status: object | undefined, parts: readonly string[]): FieldError[] {
  const counts = (status ?? {}) as Counts;
  const of = (name: string) => Number(counts[name] ?? 0);
  const errors = notNegativeFields('status', counts, ['replicas', ...parts, 'observedGeneration', 'collisionCount']);
  for (const part of parts) {
    if (of(part) > of('replicas')) {
      errors.push(fieldInvalid(`status.${part}`, of(part), 'cannot be greater than status.replicas'));
    }
  }
  if (of('availableReplicas') > of('readyReplicas')) {
    errors.push(
      fieldInvalid('status.availableReplicas', of('availableReplicas'), 'cannot be greater than readyReplicas'),
    );
  }
  return errors;
}

/** The collision count must not decrease, because revision names are derived from it. */
export function validateCollisionCount(status: object | undefined, old: object | undefined): FieldError[] {
  const now = (status as { collisionCount?: number } | undefined)?.collisionCount;
  const before = (old as { collisionCount?: number } | undefined)?.collisionCount;
  if (before === undefined || (now !== undefined && now >= before)) return [];
  return [fieldInvalid('status.collisionCount', now ?? 0, 'cannot be decremented')];
}
