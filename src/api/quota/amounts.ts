/** Exact resource amounts by resource name, the parsed form of `corev1.ResourceList`. */
import type { Quantity as QuantityText } from '../generated/types/apimachinery.ts';
import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
  subtractQuantities,
} from '../meta/quantity.ts';

export type Amounts = Readonly<Record<string, Quantity>>;
export type ResourceList = Readonly<Record<string, QuantityText>>;

export const one: Quantity = { nanos: 1_000_000_000n, format: 'decimalSI' };
export const zero: Quantity = { nanos: 0n, format: 'decimalSI' };

export function times(count: number): Quantity {
  return { nanos: BigInt(count) * 1_000_000_000n, format: 'decimalSI' };
}

/** The quantities must be valid, which decoding guarantees. */
export function parseAmounts(list: ResourceList | undefined): Amounts {
  return mapValues(list ?? {}, (text) => parseQuantity(String(text)));
}

export function formatAmounts(amounts: Amounts): Record<string, string> {
  return mapValues(amounts, formatQuantity);
}

function mapValues<A, B>(record: Readonly<Record<string, A>>, map: (value: A) => B): Record<string, B> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]));
}

/** Returns the union of both lists. `combine` resolves names that are in both. */
export function merge(a: Amounts, b: Amounts, combine: (a: Quantity, b: Quantity) => Quantity): Amounts {
  const merged: Record<string, Quantity> = { ...a };
  for (const [name, amount] of Object.entries(b)) {
    const before = merged[name];
    merged[name] = before === undefined ? amount : combine(before, amount);
  }
  return merged;
}

export function add(a: Amounts, b: Amounts): Amounts {
  return merge(a, b, addQuantities);
}

export function larger(a: Amounts, b: Amounts): Amounts {
  return merge(a, b, (x, y) => (compareQuantities(x, y) < 0 ? y : x));
}

/** Returns the amounts by which `a` exceeds `b`, omitting those where it does not. */
export function growth(a: Amounts, b: Amounts): Amounts {
  const grown: Record<string, Quantity> = {};
  for (const [name, amount] of Object.entries(a)) {
    const difference = subtractQuantities(amount, b[name] ?? zero);
    if (difference.nanos > 0n) grown[name] = difference;
  }
  return grown;
}

export function mask(amounts: Amounts, names: readonly string[]): Amounts {
  return Object.fromEntries(Object.entries(amounts).filter(([name]) => names.includes(name)));
}

/** Formats amounts sorted by name, such as `cpu=1,pods=2`. */
export function describeAmounts(amounts: Amounts): string {
  const names = Object.keys(amounts).sort();
  return names.map((name) => `${name}=${formatQuantity(amounts[name]!)}`).join(',');
}
