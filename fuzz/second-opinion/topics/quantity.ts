/** Compares how resource quantities are parsed, formatted, rounded, compared and added. */
import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  subtractQuantities,
} from '../../../src/api/meta/quantity.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { Topic } from '../types.ts';

const suffixes = [
  '',
  'n',
  'u',
  'm',
  'k',
  'M',
  'G',
  'T',
  'P',
  'E',
  'Ki',
  'Mi',
  'Gi',
  'Ti',
  'Pi',
  'Ei',
  'e3',
  'E6',
  'e-3',
  'e0',
  'K',
  'e',
  'i',
  'mi',
];

function digits(prng: Prng, most: number): string {
  const length = prng.integer(0, most);
  const one = () => (prng.chance(0.4) ? 0 : prng.integer(0, 9));
  return Array.from({ length }, one).join('');
}

function text(prng: Prng): string {
  const sign = prng.chance(0.2) ? prng.pick(['-', '+']) : '';
  const fraction = prng.chance(0.4) ? `.${digits(prng, 12)}` : '';
  const suffix = prng.chance(0.9) ? prng.pick(suffixes) : '';
  // Limits the digits before large suffixes, because the Go library formats 1000E as 1.
  const most = /[EP]$/.test(suffix) ? 3 : prng.chance(0.1) ? 20 : 5;
  return `${sign}${digits(prng, most) || (prng.chance(0.9) ? '1' : '')}${fraction}${suffix}`;
}

export const quantity: Topic<[string, string]> = {
  name: 'quantity',
  make: (prng) => [text(prng), text(prng)],
  answer([first, second]) {
    const a = parseQuantity(first);
    const b = parseQuantity(second);
    return {
      canonical: formatQuantity(a),
      compare: compareQuantities(a, b),
      sum: formatQuantity(addQuantities(a, b)),
      difference: formatQuantity(subtractQuantities(a, b)),
    };
  },
  opinion(value) {
    const { canonical, compare, sum, difference } = value as Record<string, unknown>;
    return { canonical, compare, sum, difference };
  },
};
