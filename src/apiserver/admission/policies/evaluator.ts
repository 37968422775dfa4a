/** Evaluates the expressions of one policy for one request, within one budget. */
import { perExpressionCostLimit } from '../../../api/cel/index.ts';
import { CelBudgetError, type Value } from '../../../lib/cel/index.ts';
import { isUnanswered } from '../matching/expressions.ts';
import type { Compiled, CompiledVariable } from './compile-expressions.ts';

/** The CEL cost budget for all expressions of one evaluation. */
export const costBudget = 10_000_000;

export type Result = { readonly value: Value } | { readonly error: string };

export class Evaluator {
  readonly #variables: Record<string, unknown>;
  /** The remaining cost budget. */
  left: number;

  /** `outer` holds the variables that every expression sees in addition to the policy's own. */
  constructor(
    variables: readonly CompiledVariable[],
    outer: Readonly<Record<string, unknown>>,
    budget: number = costBudget,
  ) {
    const all: Record<string, unknown> = {};
    // Copies the descriptors, so that lazy getters are not evaluated here.
    Object.defineProperties(all, Object.getOwnPropertyDescriptors(outer));
    all.variables = this.#composed(variables, all);
    this.#variables = all;
    this.left = budget;
  }

  /** Returns the policy's `variables` object. Each variable is evaluated when it is first read. */
  #composed(variables: readonly CompiledVariable[], all: Readonly<Record<string, unknown>>): object {
    const composed = {};
    for (const { name, compiled } of variables) {
      let known: { readonly value: unknown } | { readonly thrown: unknown } | undefined;
      const read = () => {
        if (!known) {
          try {
            known = { value: this.#run(compiled, all) };
          } catch (thrown) {
            if (isUnanswered(thrown)) throw thrown;
            known = { thrown };
          }
        }
        if ('thrown' in known) throw known.thrown;
        return known.value;
      };
      Object.defineProperty(composed, name, { enumerable: true, get: read });
    }
    return composed;
  }

  #run({ program }: Compiled, variables: Readonly<Record<string, unknown>>): Value {
    if (program instanceof Error) throw program;
    const onCost = (cost: number) => {
      this.left -= cost;
    };
    return program.run(variables, { costBudget: Math.min(this.left, perExpressionCostLimit), onCost }).value;
  }

  /**
   * Returns the expression's value or its error. A pending authorization check is rethrown.
   *
   * @throws CelBudgetError if the shared budget is exhausted
   */
  try(compiled: Compiled): Result {
    if (compiled.program instanceof Error) return { error: `compilation error: ${compiled.program.message}` };
    const leftBefore = this.left;
    try {
      return { value: this.#run(compiled, this.#variables) };
    } catch (error) {
      if (isUnanswered(error)) throw error;
      if (error instanceof CelBudgetError && leftBefore < perExpressionCostLimit) throw error;
      return { error: `expression '${compiled.source}' resulted in error: ${(error as Error).message}` };
    }
  }
}
