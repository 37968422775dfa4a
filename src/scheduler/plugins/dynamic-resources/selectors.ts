/** Evaluates device selectors. It caches each compiled expression and its result per device. */
import { compileDeviceSelector, deviceVariables } from '../../../api/cel/device.ts';
import type { DeviceSelector } from '../../../api/generated/types/resource-v1.ts';
import { CelCompileError, CelEvaluationError, type CompiledExpression } from '../../../lib/cel/index.ts';
import { AllocationError, type Effort } from './effort.ts';
import type { Offered } from './pools.ts';

/** The maximum number of cached expressions. */
const maxKnown = 1_000;

interface Known {
  /** The compiled expression, or the compile error's message. */
  readonly compiled: CompiledExpression | string;
  /** The result for each device. A string is an error message. */
  readonly answers: WeakMap<Offered['device'], boolean | string>;
}

export class Selectors {
  readonly #known = new Map<string, Known>();

  /**
   * Whether the device matches all selectors. `whose` is the prefix of error messages.
   *
   * @throws AllocationError
   */
  meets(offered: Offered, selectors: readonly DeviceSelector[], whose: string, effort: Effort): boolean {
    return selectors.every(({ cel }, index) => {
      const answer = this.#answer(cel?.expression ?? '', offered, effort);
      if (typeof answer === 'string') throw new AllocationError(`${whose}: selector #${index}: ${answer}`);
      return answer;
    });
  }

  #answer(expression: string, offered: Offered, effort: Effort): boolean | string {
    let known = this.#known.get(expression);
    if (!known) {
      if (this.#known.size >= maxKnown) this.#known.delete(this.#known.keys().next().value!);
      known = { compiled: compiled(expression), answers: new WeakMap() };
      this.#known.set(expression, known);
    }
    if (typeof known.compiled === 'string') return known.compiled;
    const answer = known.answers.get(offered.device) ?? evaluated(known.compiled, offered, effort);
    known.answers.set(offered.device, answer);
    return answer;
  }
}

function compiled(expression: string): CompiledExpression | string {
  try {
    return compileDeviceSelector(expression);
  } catch (error) {
    if (error instanceof CelCompileError) return `CEL compile error: ${error.message}`;
    throw error;
  }
}

function evaluated(selector: CompiledExpression, { slice, device }: Offered, effort: Effort): boolean | string {
  effort.beforeEvaluation();
  try {
    const value = selector.evaluate(deviceVariables(slice.driver, device), {
      onCost: (cost) => effort.evaluated(cost),
    });
    return typeof value === 'boolean' ? value : `CEL runtime error: the result is ${JSON.stringify(value)}, not a bool`;
  } catch (error) {
    if (error instanceof CelEvaluationError) return `CEL runtime error: ${error.message}`;
    throw error;
  }
}
