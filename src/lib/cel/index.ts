/**
 * The Common Expression Language (CEL). An expression is compiled once, and can then be cost-estimated and evaluated
 * many times.
 */
import { check } from './checker.ts';
import { estimateCost, type SizeOf } from './cost/estimate.ts';
import type { Range } from './cost/range.ts';
import type { CelEnvironment } from './environment.ts';
import { CelCompileError } from './errors.ts';
import { compileEvaluator, type Run, variableReader } from './evaluator.ts';
import { parse } from './parser.ts';
import type { CelType } from './types.ts';
import { unwrap, type Value } from './values.ts';

export type { SizeOf } from './cost/estimate.ts';
export type { Range } from './cost/range.ts';
export type { CelEnvironment } from './environment.ts';
export { CelBudgetError, CelCompileError, CelEvaluationError, type CelIssue } from './errors.ts';
export { type CallCost, fixedCost, fn, type Library, method, type Overload } from './overload.ts';
export * as celTypes from './types.ts';
export { BuiltStruct, ListValue, MapValue, OpaqueValue, Optional, unwrap, type Value } from './values.ts';

/** The default cost limit of one evaluation, as in Kubernetes. */
export const defaultCostBudget = 1_000_000;

export interface EvaluateOptions {
  /** The limit in CEL cost units. */
  readonly costBudget?: number | undefined;
  /** Called with the actual cost, even if the evaluation fails. */
  readonly onCost?: ((cost: number) => void) | undefined;
}

export interface CompiledExpression {
  readonly source: string;
  readonly resultType: CelType;
  /**
   * The names of the variables that the expression reads, except variables with a dotted name such as
   * `authorizer.requestResource`.
   */
  readonly uses: ReadonlySet<string>;
  /** Returns the minimum and maximum cost. `sizes` bounds the sizes of the values in the variables. */
  estimateCost(sizes?: SizeOf): Range;
  /**
   * Returns the result in JSON form, except that an empty optional is undefined and a very large integer is a bigint. A
   * missing variable is an error only if it is read.
   *
   * @throws CelEvaluationError, or CelBudgetError once the cost exceeds the budget.
   */
  evaluate(variables: Readonly<Record<string, unknown>>, options?: EvaluateOptions): unknown;
  /** Like `evaluate`, but returns the CEL value and the cost. */
  run(variables: Readonly<Record<string, unknown>>, options?: EvaluateOptions): { value: Value; cost: number };
}

const noSizes: SizeOf = () => undefined;

/**
 * Parses and type-checks the expression.
 *
 * @throws CelCompileError for a syntax or type error
 */
export function compile(expression: string, environment: CelEnvironment): CompiledExpression {
  const { checked, issues } = check(parse(expression, environment), environment);
  if (issues.length > 0) throw new CelCompileError(expression, issues);
  const evaluator = compileEvaluator(checked, environment.structs);
  const run = (variables: Readonly<Record<string, unknown>>, options: EvaluateOptions = {}) => {
    const state: Run = {
      variables: variableReader(environment.variables, variables),
      slots: [],
      cost: 0,
      limit: options.costBudget ?? defaultCostBudget,
    };
    try {
      return { value: evaluator(state), cost: state.cost };
    } finally {
      options.onCost?.(state.cost);
    }
  };
  return {
    source: expression,
    resultType: checked.types.get(checked.expression.id)!,
    uses: checked.variables,
    estimateCost: (sizes = noSizes) => estimateCost(checked, sizes),
    evaluate: (variables, options) => unwrap(run(variables, options).value),
    run,
  };
}
