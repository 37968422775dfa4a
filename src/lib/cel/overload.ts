/** Types and helpers for declaring the overloads of CEL functions: their signature, implementation and cost. */
import { type Range, times, unknownRange } from './cost/range.ts';
import { isDuration, isTimestamp } from './time.ts';
import { type CelType, parseType, splitTopLevel, typeName } from './types.ts';
import { ListValue, MapValue, nameOfType, OpaqueValue, Optional, TypeValue, Uint, type Value } from './values.ts';

/** Compile-time information about an argument. */
export interface SizedArgument {
  readonly type: CelType;
  readonly size: Range | undefined;
  readonly literal?: Value | undefined;
  /** For a list, returns the size bounds of one element, or undefined if they are unknown. */
  readonly elementSize: () => Range | undefined;
}

export interface CallCost {
  /**
   * Estimates the call's cost, excluding its arguments, and the result's `size`. Returns undefined to use the default
   * cost.
   */
  estimate(args: readonly SizedArgument[]): { readonly cost: Range; readonly size?: Range | undefined } | undefined;
  actual(args: readonly Value[], result: Value): number;
}

export interface Overload {
  readonly name: string;
  readonly id: string;
  /** Whether it is called as `target.name(…)`, with the target as the first argument. */
  readonly member: boolean;
  readonly args: readonly CelType[];
  readonly result: CelType;
  readonly apply: (...args: Value[]) => Value;
  readonly cost?: CallCost | undefined;
}

export interface Library {
  readonly overloads: readonly Overload[];
}

// biome-ignore lint/suspicious/noExplicitAny: the declared types say what comes; `accepts` has looked
type Apply = (...args: any[]) => Value;

/** `types` is a signature such as `string, int -> bool`. */
export function fn(name: string, id: string, types: string, apply: Apply, cost?: CallCost): Overload {
  const [args = '', result = 'dyn'] = types.split('->').map((part) => part.trim());
  return {
    name,
    id,
    member: false,
    args: splitTopLevel(args).map(parseType),
    result: parseType(result),
    apply,
    cost,
  };
}

export function method(name: string, id: string, types: string, apply: Apply, cost?: CallCost): Overload {
  return { ...fn(name, id, types, apply, cost), member: true };
}

/**
 * Whether `value` fits a parameter of `type`. The check is shallow: it looks at only the first element of a list, and
 * at no entries of a map or object.
 */
export function accepts(type: CelType, value: Value): boolean {
  switch (type.kind) {
    case 'dyn':
    case 'parameter':
    case 'error':
      return true;
    case 'null':
      return value === null;
    case 'bool':
      return typeof value === 'boolean';
    case 'int':
      return typeof value === 'bigint';
    case 'uint':
      return value instanceof Uint;
    case 'double':
      return typeof value === 'number';
    case 'string':
      return typeof value === 'string';
    case 'bytes':
      return value instanceof Uint8Array;
    case 'timestamp':
      return isTimestamp(value);
    case 'duration':
      return isDuration(value);
    case 'list':
      return value instanceof ListValue && (type.element.kind === 'parameter' || acceptsAll(type.element, value));
    case 'map':
    case 'struct':
      return value instanceof MapValue;
    case 'opaque':
      if (type.name !== 'optional_type') return value instanceof OpaqueValue && value.typeName === typeName(type);
      return value instanceof Optional && (value.value === undefined || accepts(type.parameters[0]!, value.value));
    case 'type':
      return value instanceof TypeValue;
  }
}

/** Checks only the first element, so a list of mixed types can still reach the function. */
function acceptsAll(element: CelType, list: ListValue): boolean {
  return list.length === 0 || accepts(element, list.at(0));
}

export function describeArguments(args: readonly Value[]): string {
  return args.map(nameOfType).join(', ');
}

/** A cost that does not depend on the arguments. */
export function fixedCost(cost: number): CallCost {
  return { estimate: () => ({ cost: { min: cost, max: cost } }), actual: () => cost };
}

export function sizeOr(argument: SizedArgument | undefined): Range {
  return argument?.size ?? unknownRange;
}

export { times };
