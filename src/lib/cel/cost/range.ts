/** A lower and an upper bound of a cost or size. An unknown upper bound is infinity. */

export interface Range {
  readonly min: number;
  readonly max: number;
}

export const unknownRange: Range = { min: 0, max: Number.POSITIVE_INFINITY };
export const nothing: Range = { min: 0, max: 0 };

/** As in Kubernetes, reading a string costs 0.1 per character, and a regular expression counts 0.25 per character. */
export const stringFactor = 0.1;
export const patternFactor = 0.25;

export function exactly(value: number): Range {
  return { min: value, max: value };
}

export function plus(a: Range, b: Range): Range {
  return { min: a.min + b.min, max: a.max + b.max };
}

export function multiply(a: Range, b: Range): Range {
  return { min: product(a.min, b.min), max: product(a.max, b.max) };
}

/** Multiplies both bounds by `factor`, and rounds them up to whole units. */
export function times(range: Range, factor: number): Range {
  return { min: Math.ceil(product(range.min, factor)), max: Math.ceil(product(range.max, factor)) };
}

export function union(a: Range, b: Range): Range {
  return { min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}

/** Multiplies so that zero times infinity is zero. */
function product(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : a * b;
}
