/** Validation of `metav1.Condition` lists. */
import type { FieldError } from '../definition.ts';
import type { Condition } from '../generated/types/meta-v1.ts';
import { fieldDuplicate, fieldInvalid, fieldNotSupported, fieldRequired, fieldTooLong } from './field-error.ts';
import { validQualifiedName } from './names.ts';

const statuses = ['False', 'True', 'Unknown'];
const maxReasonBytes = 1024;
const maxMessageBytes = 32 * 1024;
const reasonPattern = /^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/;
const reasonRule =
  "a condition reason must start with alphabetic character, optionally followed by a string of alphanumeric characters or '_,:', and must end with an alphanumeric character or '_'";

export function validateConditions(conditions: readonly Condition[] | undefined, field: string): FieldError[] {
  const seen = new Set<string>();
  return (conditions ?? []).flatMap((condition, index) => {
    const errors = validateCondition(condition, `${field}[${index}]`);
    if (seen.has(condition.type)) errors.unshift(fieldDuplicate(`${field}[${index}]`, condition.type));
    seen.add(condition.type);
    return errors;
  });
}

export function isConditionTrue(conditions: readonly Condition[] | undefined, type: string): boolean {
  return conditions?.some((one) => one.type === type && one.status === 'True') ?? false;
}

function validateCondition(condition: Condition, field: string): FieldError[] {
  const { type = '', status = '', reason = '', message = '', observedGeneration = 0 } = condition;
  const errors: FieldError[] = [];
  const typeProblem = validQualifiedName(type);
  if (type === '') errors.push(fieldRequired(`${field}.type`));
  else if (typeProblem) errors.push(fieldInvalid(`${field}.type`, type, typeProblem));
  if (!statuses.includes(status)) errors.push(fieldNotSupported(`${field}.status`, status, statuses));
  if (observedGeneration < 0) {
    errors.push(fieldInvalid(`${field}.observedGeneration`, observedGeneration, 'must be greater than or equal to 0'));
  }
  if (!condition.lastTransitionTime) errors.push(fieldRequired(`${field}.lastTransitionTime`));
  if (reason === '') errors.push(fieldRequired(`${field}.reason`));
  else if (reason.length > maxReasonBytes) errors.push(fieldTooLong(`${field}.reason`, maxReasonBytes));
  else if (!reasonPattern.test(reason)) errors.push(fieldInvalid(`${field}.reason`, reason, reasonRule));
  if (Buffer.byteLength(message) > maxMessageBytes) errors.push(fieldTooLong(`${field}.message`, maxMessageBytes));
  return errors;
}
