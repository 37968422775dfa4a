import { expect, test } from 'vitest';
import { parseDurationMs } from './duration.ts';

test.each(Object.entries({ '0': 0, '1h30m': 5_400_000, '-1.5s': -1_500, '.5m': 30_000, '500us': 0.5 }))(
  '%s is %d ms',
  (text, ms) => expect(parseDurationMs(text)).toBe(ms),
);

test.each(['', '-', '5', '.s', '1h 30m', '1h30', '1w', '1d'])('"%s" is invalid', (text) => {
  expect(parseDurationMs(text)).toBeUndefined();
});

test('the unit d is accepted with the option `days`', () => {
  expect(parseDurationMs('1d12h', { days: true })).toBe(36 * 3_600_000);
});
