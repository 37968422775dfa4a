import { expect, test } from 'vitest';
import { chooseExternalAddress, externalAddressWarnings, uncheckedExternalAddress } from './external-address.ts';

test.each([
  'example.test',
  '203.0.113.1/32',
  '0.0.0.0',
  '127.0.0.2',
  '169.254.1.1',
  '224.0.0.1',
  '::',
  '::1',
  'fe80::1',
])('refuses the external address %s', (address) =>
  expect(() => chooseExternalAddress(address)).toThrow(/^--external-address /),
);

test("a host's second role gets the external address of its first", () => {
  expect(chooseExternalAddress(undefined, '203.0.113.1')).toBe('203.0.113.1');
  expect(chooseExternalAddress('2001:DB8:0::1', '2001:db8::1')).toBe('2001:db8::1');
  expect(() => chooseExternalAddress('203.0.113.2', '203.0.113.1')).toThrow('has the external address 203.0.113.1');
});

test('warns where the address has no effect', () => {
  const address = '203.0.113.1';
  expect(externalAddressWarnings(address, { master: { externalAddress: address } })).toEqual([]);
  expect(externalAddressWarnings(address, { agent: {} })).toEqual([expect.stringContaining('in agent.json')]);
  expect(externalAddressWarnings(address, { settings: { cloudProvider: 'external' } })).toEqual([
    expect.stringContaining('the cloud provider sets'),
  ]);
});

test('a master of an earlier release means a warning for a worker, and a refusal for a master', () => {
  expect(uncheckedExternalAddress('203.0.113.1', 'm1', false)).toContain('Warning: the master at m1 runs an earlier');
  expect(() => uncheckedExternalAddress('203.0.113.1', 'm1', true)).toThrow('upgrade all masters first');
});
