import { expect, test } from 'vitest';
import { hardwareAddress } from './network.ts';

test.each([
  ['10.92.220.14', '10.92.220.15'],
  ['fd5c:1::e', 'fd5c:1::f'],
])('derives a stable, distinct MAC address from the address %s', (address, other) => {
  expect(hardwareAddress(address)).toMatch(/^02(:[0-9a-f]{2}){5}$/);
  expect(hardwareAddress(address)).toBe(hardwareAddress(address));
  expect(hardwareAddress(other)).not.toBe(hardwareAddress(address));
});
