/**
 * Compiles the expressions of admission policies. Validation rejects expressions that do not compile; any that remain
 * fail at evaluation.
 */
import { admissionEnvironment, compileAdmission, dynType, ExpressionError } from '../../../api/cel/admission.ts';
import type { Variable } from '../../../api/generated/types/admissionregistration-v1.ts';
import type { CelEnvironment, CompiledExpression, celTypes } from '../../../lib/cel/index.ts';

export interface Compiled {
  readonly source: string;
  readonly program: CompiledExpression | ExpressionError;
}

export interface CompiledVariable {
  readonly name: string;
  readonly compiled: Compiled;
}

export function compileExpression(
  source: string,
  environment: CelEnvironment,
  returns: readonly celTypes.CelType[] | undefined,
): Compiled {
  try {
    return { source, program: compileAdmission(source, environment, returns) };
  } catch (error) {
    if (error instanceof ExpressionError) return { source, program: error };
    throw error;
  }
}

/** Compiles a policy's variables. Also returns the type of each variable, for compiling the expressions that use it. */
export function compileVariables(
  variables: readonly Variable[] | undefined,
  params: boolean,
): { readonly variables: readonly CompiledVariable[]; readonly types: ReadonlyMap<string, celTypes.CelType> } {
  const types = new Map<string, celTypes.CelType>();
  const compiled = (variables ?? []).map(({ name, expression }) => {
    const environment = admissionEnvironment({ params, authorizer: true, variables: types });
    const compiled = compileExpression(expression, environment, undefined);
    types.set(name, compiled.program instanceof Error ? dynType : compiled.program.resultType);
    return { name, compiled };
  });
  return { variables: compiled, types };
}
