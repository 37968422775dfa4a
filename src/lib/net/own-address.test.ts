import { expect, test, vi } from 'vitest';
import { lacksAddress } from './own-address.ts';

vi.mock('node:os', () => ({
  networkInterfaces: () => ({ eth0: [{ address: '203.0.113.5' }, { address: '2001:db8::5' }] }),
}));

test.each(['203.0.113.5', '2001:DB8:0:0::5', '127.0.3.1', '::', 'master-1.example'])(
  'the machine is not reported to lack the address %s',
  (host) => {
    expect(lacksAddress(host)).toBe(false);
  },
);

test.each(['203.0.113.50', '2001:db8::6'])('the machine is reported to lack the address %s', (host) => {
  expect(lacksAddress(host)).toBe(true);
});
