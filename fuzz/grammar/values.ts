/** Edge-case values that commonly break programs. */
import type { Prng } from '../../src/lib/prng.ts';

export const strings: readonly string[] = [
  '',
  ' ',
  'a',
  'A',
  'true',
  '0',
  '-1',
  '1e999',
  'null',
  '../..',
  'a/b',
  'a.b.c',
  'a'.repeat(63),
  'a'.repeat(64),
  'a'.repeat(254),
  'x'.repeat(5000),
  '\u0000',
  '\n',
  'a\r\nb: c',
  '\ud800',
  '\u{1f40c}',
  'ä',
  '__proto__',
  'constructor',
  'toString',
  'hasOwnProperty',
  '$patch',
  '$ref',
  '*',
  '%',
  '%00',
  '{{.}}',
  '$x',
  '$(A)',
  '\'"\\',
  '1Gi',
  '100m',
  '-5',
  '1e3',
  '9223372036854775807',
  '9223372036854775808Ei',
  '0.0000000001n',
  '2024-01-01T00:00:00Z',
  '0000-00-00T00:00:00Z',
  '9999-12-31T23:59:59.999999999+14:00',
  '10.0.0.1',
  '256.0.0.1',
  '::ffff:1.2.3.4',
  '10.0.0.0/33',
  'fe80::1%eth0',
  '*/1 * * * *',
  '0 0 31 2 *',
  '(a+)+$',
  '(',
  'TZ=Nowhere/X 0 0 * * *',
  'example.com/a',
  'kubernetes.io/metadata.name',
];

export const numbers: readonly number[] = [
  0,
  -0,
  1,
  -1,
  2,
  100,
  101,
  65535,
  65536,
  2 ** 31 - 1,
  2 ** 31,
  -(2 ** 31),
  2 ** 53,
  2 ** 63,
  -(2 ** 63),
  1e308,
  0.5,
  1e-9,
];

export function anyString(prng: Prng): string {
  if (prng.chance(0.1))
    return String.fromCodePoint(...Array.from({ length: prng.integer(1, 8) }, () => prng.integer(1, 0xd7ff)));
  return prng.pick(strings);
}

/** Generates a random JSON value, usually a small one. */
export function anyJson(prng: Prng, depth = 0): unknown {
  const kind = prng.integer(0, depth > 3 ? 5 : 8);
  switch (kind) {
    case 0:
      return null;
    case 1:
      return prng.chance(0.5);
    case 2:
    case 3:
      return anyString(prng);
    case 4:
    case 5:
      return prng.pick(numbers);
    case 6:
      return Array.from({ length: prng.integer(0, 3) }, () => anyJson(prng, depth + 1));
    default:
      return Object.fromEntries(
        Array.from({ length: prng.integer(0, 3) }, () => [anyString(prng), anyJson(prng, depth + 1)]),
      );
  }
}

/** Generates JSON that is nested up to 100,000 levels deep, to find code that recurses without a limit. */
export function deepJson(prng: Prng): string {
  const depth = prng.pick([200, 1000, 9000, 20_000, 100_000]);
  return prng.chance(0.5) ? '['.repeat(depth) + ']'.repeat(depth) : `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`;
}
