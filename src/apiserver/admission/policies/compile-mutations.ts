/** The compiled form of a MutatingAdmissionPolicy. */
import { admissionEnvironment } from '../../../api/cel/admission.ts';
import { mutationResults, patchTypes } from '../../../api/cel/mutation.ts';
import type { MutatingAdmissionPolicySpec } from '../../../api/generated/types/admissionregistration-v1beta1.ts';
import { type ConditionMatcher, compileConditions } from '../matching/conditions.ts';
import { type Compiled, type CompiledVariable, compileExpression, compileVariables } from './compile-expressions.ts';

export interface CompiledMutation {
  readonly patchType: string;
  readonly compiled: Compiled;
}

export interface CompiledMutations {
  readonly conditions: ConditionMatcher | undefined;
  readonly variables: readonly CompiledVariable[];
  readonly mutations: readonly CompiledMutation[];
}

export function compileMutations(spec: MutatingAdmissionPolicySpec): CompiledMutations {
  const params = spec.paramKind !== undefined;
  const { variables, types } = compileVariables(spec.variables, params);
  const environment = admissionEnvironment({ params, authorizer: true, variables: types, structs: patchTypes });
  return {
    conditions: compileConditions(spec.matchConditions, spec.failurePolicy, params),
    variables,
    mutations: (spec.mutations ?? []).map(({ patchType, applyConfiguration, jsonPatch }) => {
      const { expression = '' } = applyConfiguration ?? jsonPatch ?? {};
      return { patchType, compiled: compileExpression(expression, environment, [mutationResults.get(patchType)!]) };
    }),
  };
}
