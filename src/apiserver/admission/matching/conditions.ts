/** Evaluates the matchConditions of webhooks and policies. A request matches only if all conditions are true. */
import { admissionEnvironment, boolType, compileAdmission, ExpressionError } from '../../../api/cel/admission.ts';
import { perExpressionCostLimit } from '../../../api/cel/index.ts';
import type { MatchCondition } from '../../../api/generated/types/admissionregistration-v1.ts';
import type { CompiledExpression } from '../../../lib/cel/index.ts';
import { type ExpressionInput, isUnanswered, withVariables } from './expressions.ts';

/** The CEL cost budget for all conditions together. */
const costBudget = 2_500_000;

export interface ConditionMatcher {
  /**
   * Whether all conditions are true. Throws or rejects with a ConditionError if a condition cannot be evaluated, no
   * other condition is false, and the failure policy is not Ignore.
   */
  match(input: ExpressionInput): boolean | Promise<boolean>;
}

export class ConditionError extends Error {}

interface Condition {
  readonly source: string;
  readonly compiled: CompiledExpression | ExpressionError;
}

/**
 * Returns undefined if there are no conditions. Validation rejects expressions that do not compile; any that remain
 * fail at evaluation.
 */
export function compileConditions(
  conditions: readonly MatchCondition[] | undefined,
  failurePolicy: string | undefined,
  params = false,
): ConditionMatcher | undefined {
  if (!conditions?.length) return undefined;
  const environment = admissionEnvironment({ params, authorizer: true });
  const compiled = conditions.map(({ expression }): Condition => {
    try {
      return { source: expression, compiled: compileAdmission(expression, environment, [boolType]) };
    } catch (error) {
      if (error instanceof ExpressionError) return { source: expression, compiled: error };
      throw error;
    }
  });
  return { match: (input) => withVariables(input, (variables) => decide(compiled, variables, failurePolicy)) };
}

/** A false condition decides the result, even if other conditions have errors. */
function decide(
  conditions: readonly Condition[],
  variables: Readonly<Record<string, unknown>>,
  failurePolicy: string | undefined,
): boolean {
  const errors: string[] = [];
  let left = costBudget;
  for (const { source, compiled } of conditions) {
    if (compiled instanceof Error) {
      errors.push(`compilation error: ${compiled.message}`);
      continue;
    }
    try {
      const limit = Math.min(left, perExpressionCostLimit);
      const { value, cost } = compiled.run(variables, { costBudget: limit });
      left -= cost;
      if (value === false) return false;
    } catch (error) {
      if (isUnanswered(error)) throw error;
      errors.push(`expression '${source}' resulted in error: ${(error as Error).message}`);
    }
  }
  if (errors.length === 0) return true;
  if (failurePolicy === 'Ignore') return false;
  throw new ConditionError(errors.length === 1 ? errors[0] : `[${errors.join(', ')}]`);
}
