/** Builds validation errors (path, reason and message) in the Kubernetes format, and converts them to a Status. */
import type { FieldError } from '../definition.ts';
import { ApiError, type StatusCause } from '../status.ts';

function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value === undefined || value === null) return 'null';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

function make(reason: string, field: string, message: string): FieldError {
  return { reason, field, message };
}

/** Builds the error for an invalid value. `detail` states the rule that it violates. */
export function fieldInvalid(field: string, value: unknown, detail: string): FieldError {
  return make('FieldValueInvalid', field, `Invalid value: ${shown(value)}: ${detail}`);
}

export function fieldRequired(field: string, detail = ''): FieldError {
  return make('FieldValueRequired', field, detail === '' ? 'Required value' : `Required value: ${detail}`);
}

export function fieldForbidden(field: string, detail: string): FieldError {
  return make('FieldValueForbidden', field, `Forbidden: ${detail}`);
}

export function fieldDuplicate(field: string, value: unknown): FieldError {
  return make('FieldValueDuplicate', field, `Duplicate value: ${shown(value)}`);
}

export function fieldNotFound(field: string, value: unknown): FieldError {
  return make('FieldValueNotFound', field, `Not found: ${shown(value)}`);
}

/** Like `fieldInvalid`, but omits the value, for example because it is large or sensitive. */
export function fieldWrong(field: string, detail: string): FieldError {
  return make('FieldValueInvalid', field, `Invalid value: ${detail}`);
}

export function fieldTooMany(field: string, count: number, max: number): FieldError {
  const items = max === 1 ? 'item' : 'items';
  return make('FieldValueTooMany', field, `Too many: ${count}: must have at most ${max} ${items}`);
}

/** Builds the error for a value that is not one of the `supported` values. */
export function fieldNotSupported(
  field: string,
  value: unknown,
  supported: readonly string[],
  order: 'sorted' | 'listed' = 'sorted',
): FieldError {
  const ordered = order === 'sorted' ? [...supported].sort() : supported;
  const list = ordered.map((item) => JSON.stringify(item));
  return make(
    'FieldValueNotSupported',
    field,
    `Unsupported value: ${shown(value)}: supported values: ${list.join(', ')}`,
  );
}

export function fieldTooLong(field: string, maxBytes: number): FieldError {
  return make(
    'FieldValueTooLong',
    field,
    `Too long: may not be more than ${maxBytes} ${maxBytes === 1 ? 'byte' : 'bytes'}`,
  );
}

/**
 * Returns a 422 Invalid with one cause per error: `Pod "a" is invalid: spec.containers[0].image: Required value`. The
 * message qualifies the kind with its group (`Deployment.apps`).
 */
export function invalid(
  kind: { readonly group: string; readonly kind: string },
  name: string,
  errors: readonly FieldError[],
): ApiError {
  const qualified = kind.group === '' ? kind.kind : `${kind.kind}.${kind.group}`;
  const causes: StatusCause[] = errors.map(({ reason, message, field }) => ({ reason, message, field }));
  const lines = errors.map((error) => `${error.field}: ${error.message}`);
  const list = lines.length === 1 ? lines[0] : `[${[...new Set(lines)].join(', ')}]`;
  return new ApiError('Invalid', `${qualified} ${JSON.stringify(name)} is invalid: ${list}`, {
    ...(name !== '' && { name }),
    group: kind.group === '' ? undefined : kind.group,
    kind: kind.kind,
    causes,
  });
}
