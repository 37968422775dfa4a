import { expect, test } from 'vitest';
import { issuedAtMs, serialIssuedAt } from './issued-at.ts';

const validity = { validFrom: 'Jan  1 00:00:00 2026 GMT', validTo: 'Jan  1 00:05:00 2027 GMT' };
const beginsMs = Date.parse(validity.validFrom);

test('reads the issue time from the serial number if it has one, and otherwise derives it from the start of the validity period', () => {
  expect(issuedAtMs({ ...validity, serialNumber: serialIssuedAt(1_234).toUpperCase() })).toBe(1_234);
  expect(issuedAtMs({ ...validity, serialNumber: '4F'.repeat(16) })).toBe(beginsMs + 5 * 60_000);
  expect(issuedAtMs({ ...validity, serialNumber: '1000' })).toBe(beginsMs);
});
