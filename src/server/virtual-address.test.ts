import { expect, it } from 'vitest';
import { renewal } from './virtual-address.ts';

it('renewal adds the virtual IP with a two-second lifetime', () => {
  expect(renewal('192.0.2.7', 'eth0').join(' ')).toBe('replace 192.0.2.7/32 dev eth0 valid_lft 2 preferred_lft 0');
  expect(renewal('fd00::7', 'eth0').join(' ')).toBe('replace fd00::7/128 dev eth0 valid_lft 2 preferred_lft 0 nodad');
});
