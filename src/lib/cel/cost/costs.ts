/** Costs that several functions share. */
import type { CallCost } from '../overload.ts';
import { sizeOr } from '../overload.ts';
import { isOptional, sameType } from '../types.ts';
import { ListValue, MapValue, OpaqueValue, sizeOf, type Value } from '../values.ts';
import { exactly, multiply, patternFactor, plus, type Range, stringFactor, times } from './range.ts';

/**
 * The cost of reading the argument at index `argument`, `passes` times. With `keepsSize`, the result has that
 * argument's size.
 */
export function traversal(argument: number, options: { passes?: number; keepsSize?: boolean } = {}): CallCost {
  const factor = (options.passes ?? 1) * stringFactor;
  return {
    estimate(args) {
      const size = sizeOr(args[argument]);
      return { cost: times(size, factor), size: options.keepsSize ? size : undefined };
    },
    actual: (args) => Math.ceil(sizeOf(args[argument]!) * factor),
  };
}

/** The cost of linear-time pattern matching, which is proportional to string length × pattern length. */
export function matching(result?: (text: Range) => Range): CallCost {
  return {
    estimate([text, pattern]) {
      const textCost = times(plus(sizeOr(text), exactly(1)), stringFactor);
      const patternCost = times(sizeOr(pattern), patternFactor);
      return { cost: multiply(textCost, patternCost), size: result?.(sizeOr(text)) };
    },
    actual: ([text, pattern]) =>
      Math.ceil((1 + sizeOf(text!)) * stringFactor) * Math.ceil(sizeOf(pattern!) * patternFactor),
  };
}

/** The cost of visiting each element of a list, or each character of a string, once. */
export const scan: CallCost = {
  estimate([list]) {
    if (list?.type.kind !== 'list') return { cost: times(sizeOr(list), stringFactor) };
    const { element } = list.type;
    const long = element.kind === 'string' || element.kind === 'bytes';
    const one = long
      ? plus(exactly(1), times(list.elementSize() ?? { min: 0, max: Infinity }, stringFactor))
      : exactly(1);
    return { cost: multiply(sizeOr(list), one) };
  },
  actual: ([list]) => traverse(list!),
};

function traverse(value: Value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return Math.floor(value.length * stringFactor);
  let cost = 0;
  if (value instanceof ListValue) {
    for (const item of value) cost += traverse(item);
    return cost;
  }
  if (value instanceof MapValue) {
    for (const key of value.keys()) cost += traverse(key) + traverse(value.get(key)!);
    return cost;
  }
  return 1;
}

/** The cost of a comparison, which stops at the end of the shorter operand. */
export const comparison: CallCost = {
  estimate([left, right]) {
    const max = Math.min(sizeOr(left).max, sizeOr(right).max);
    return { cost: times({ min: max > 0 ? 1 : 0, max }, stringFactor) };
  },
  actual: ([left, right]) => Math.ceil(Math.min(sizeOf(left!), sizeOf(right!)) * stringFactor),
};

/**
 * Like `comparison`, but values of library types such as addresses and quantities count as small. Kubernetes applies
 * this only to `==`, not to `!=`.
 */
export const equality: CallCost = {
  estimate(args) {
    const [left, right] = args;
    if (left?.type.kind !== 'opaque' || isOptional(left.type) || !sameType(left.type, right!.type))
      return comparison.estimate(args);
    return { cost: right!.size ? times({ min: 1, max: right!.size.max }, stringFactor) : exactly(1) };
  },
  actual: (args, result) => (args[0] instanceof OpaqueValue ? 1 : comparison.actual(args, result)),
};

/** The cost of copying both operands. */
export const concatenation: CallCost = {
  estimate([left, right]) {
    const size = plus(sizeOr(left), sizeOr(right));
    return { cost: times(size, stringFactor), size };
  },
  actual: ([left, right]) => Math.ceil((sizeOf(left!) + sizeOf(right!)) * stringFactor),
};
