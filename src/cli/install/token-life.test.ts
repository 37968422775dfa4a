import { expect, test } from 'vitest';
import { parseLife } from './token-life.ts';

test.each([
  ['90m', 5_400_000],
  ['1h30m', 5_400_000],
  ['24h', 86_400_000],
  ['7d', 604_800_000],
  ['30s', 30_000],
])('parses %s', (text, ms) => expect(parseLife(text)).toBe(ms));

test.each(['', '0h', '-1h', '1', 'h', '10ms', '1w', '9999999d'])('rejects "%s" as a lifetime', (text) =>
  expect(parseLife(text)).toBeUndefined(),
);
