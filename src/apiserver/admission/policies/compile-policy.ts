/** The compiled form of a ValidatingAdmissionPolicy. */
import { admissionEnvironment, boolType, nullType, stringType } from '../../../api/cel/admission.ts';
import type {
  AuditAnnotation,
  ValidatingAdmissionPolicySpec,
  Validation,
} from '../../../api/generated/types/admissionregistration-v1.ts';
import { type ConditionMatcher, compileConditions } from '../matching/conditions.ts';
import { type Compiled, type CompiledVariable, compileExpression, compileVariables } from './compile-expressions.ts';

export interface CompiledPolicy {
  readonly failurePolicy: string;
  readonly conditions: ConditionMatcher | undefined;
  readonly variables: readonly CompiledVariable[];
  readonly validations: readonly {
    readonly rule: Validation;
    readonly compiled: Compiled;
    readonly message: Compiled | undefined;
  }[];
  readonly auditAnnotations: readonly { readonly rule: AuditAnnotation; readonly compiled: Compiled }[];
}

export function compilePolicy(spec: ValidatingAdmissionPolicySpec): CompiledPolicy {
  const params = spec.paramKind !== undefined;
  const { variables, types } = compileVariables(spec.variables, params);
  const whole = admissionEnvironment({ params, authorizer: true, variables: types });
  const plain = admissionEnvironment({ params, authorizer: false, variables: types });
  return {
    failurePolicy: spec.failurePolicy ?? 'Fail',
    conditions: compileConditions(spec.matchConditions, spec.failurePolicy, params),
    variables,
    validations: (spec.validations ?? []).map((rule) => ({
      rule,
      compiled: compileExpression(rule.expression, whole, [boolType]),
      message: rule.messageExpression ? compileExpression(rule.messageExpression, plain, [stringType]) : undefined,
    })),
    auditAnnotations: (spec.auditAnnotations ?? []).map((rule) => ({
      rule,
      compiled: compileExpression(rule.valueExpression, whole, [stringType, nullType]),
    })),
  };
}
