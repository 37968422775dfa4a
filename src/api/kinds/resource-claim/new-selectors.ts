/**
 * Rejects new device selectors that do not compile or whose type is neither `bool` nor `dyn`. Stored selectors are not
 * compiled again, so that an invalid one does not block updates of its object, such as removing a finalizer.
 */
import { CelCompileError, celTypes } from '../../../lib/cel/index.ts';
import { compileDeviceSelector } from '../../cel/device.ts';
import type { FieldError } from '../../definition.ts';
import type { DeviceClaim, DeviceSelector } from '../../generated/types/resource-v1.ts';
import { fieldInvalid } from '../../meta/field-error.ts';
import { each } from '../checks.ts';
import { validateSelectors } from './validate-requests.ts';

export function validateNewClaim(claim: DeviceClaim | undefined, field: string): FieldError[] {
  return each(`${field}.requests`, claim?.requests, ({ exactly, firstAvailable }, here) => [
    ...validateNewSelectors(exactly?.selectors, `${here}.exactly.selectors`),
    ...each(`${here}.firstAvailable`, firstAvailable, (one, at) =>
      validateNewSelectors(one.selectors, `${at}.selectors`),
    ),
  ]);
}

export function validateNewSelectors(
  selectors: readonly DeviceSelector[] | undefined,
  field: string,
  stored: readonly DeviceSelector[] = [],
): FieldError[] {
  // Skip compilation if `validateSelectors` already reports errors, such as too many, too long or empty selectors.
  if (validateSelectors(selectors, field).length > 0) return [];
  return each(field, selectors, ({ cel }, here) => {
    const { expression } = cel!;
    const problem = stored.some((one) => one.cel?.expression === expression) ? undefined : problemOf(expression);
    return problem ? [fieldInvalid(`${here}.cel.expression`, expression, problem)] : [];
  });
}

function problemOf(expression: string): string | undefined {
  try {
    const { resultType } = compileDeviceSelector(expression);
    if (resultType.kind === 'bool' || resultType.kind === 'dyn') return undefined;
    return `must evaluate to bool or the unknown type, not ${celTypes.formatType(resultType)}`;
  } catch (error) {
    if (error instanceof CelCompileError) return `compilation failed: ${error.message}`;
    throw error;
  }
}
