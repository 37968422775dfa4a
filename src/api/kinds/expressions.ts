/** Validates CEL expressions in objects, so that one that does not compile is rejected on write. */
import type { CelEnvironment, celTypes } from '../../lib/cel/index.ts';
import { compileAdmission, ExpressionError } from '../cel/admission.ts';
import type { FieldError } from '../definition.ts';
import { fieldInvalid } from '../meta/field-error.ts';

/**
 * Returns an error if the expression does not compile. An empty expression passes, so callers that require one must
 * check that themselves.
 */
export function validateExpression(
  field: string,
  expression: string | undefined,
  environment: CelEnvironment,
  returns: readonly celTypes.CelType[] | undefined,
): FieldError[] {
  if (!expression?.trim()) return [];
  try {
    compileAdmission(expression, environment, returns);
    return [];
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    return [fieldInvalid(field, expression, error.message)];
  }
}
