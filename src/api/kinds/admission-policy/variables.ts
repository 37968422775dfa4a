/**
 * Validates the variables of an admission policy and infers their types. Each variable is a named expression that may
 * use those declared before it.
 */
import type { celTypes } from '../../../lib/cel/index.ts';
import { admissionEnvironment, compileAdmission, dynType } from '../../cel/admission.ts';
import type { FieldError } from '../../definition.ts';
import type { Variable } from '../../generated/types/admissionregistration-v1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { each } from '../checks.ts';
import { validateExpression } from '../expressions.ts';

const identifier = /^[_a-zA-Z][_a-zA-Z0-9]*$/;
const reserved = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);

export interface CheckedVariables {
  readonly errors: readonly FieldError[];
  readonly types: ReadonlyMap<string, celTypes.CelType>;
}

export function checkVariables(
  variables: readonly Variable[] | undefined,
  field: string,
  params: boolean,
): CheckedVariables {
  const types = new Map<string, celTypes.CelType>();
  const errors = each(field, variables, ({ name, expression }, here) => {
    const environment = admissionEnvironment({ params, authorizer: true, variables: types });
    const wrong = validateExpression(`${here}.expression`, expression, environment, undefined);
    const isSound = wrong.length === 0 && expression?.trim();
    // A variable that does not compile gets the type dyn, so that its error is reported only once.
    if (name) types.set(name, isSound ? compileAdmission(expression, environment, undefined).resultType : dynType);
    return [
      ...validateVariableName(`${here}.name`, name),
      ...(expression?.trim() ? [] : [fieldRequired(`${here}.expression`, 'expression is not specified')]),
      ...wrong,
    ];
  });
  return { errors, types };
}

function validateVariableName(field: string, name: string | undefined): FieldError[] {
  if (!name?.trim()) return [fieldRequired(field, 'name is not specified')];
  if (identifier.test(name) && !reserved.has(name)) return [];
  return [fieldInvalid(field, name, 'must be a valid CEL identifier')];
}
