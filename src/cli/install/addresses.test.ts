import { isIPv4, isIPv6 } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';
import { expect, test } from 'vitest';
import { addressOfRoute, ownAddresses } from './addresses.ts';

const info = (address: string, internal = false) => ({ address, internal }) as NetworkInterfaceInfo;
const interfaces = {
  lo: [info('127.0.0.1', true)],
  docker0: [info('172.17.0.1')],
  eth0: [info('10.0.0.11'), info('10.0.0.10'), info('fe80::1'), info('fd00::11')],
  eth1: [info('192.168.1.5'), info('169.254.7.7')],
};
const own = ownAddresses(interfaces);

test('omits loopback and link-local addresses', () => {
  expect(own.map(({ address }) => address)).toEqual([
    '172.17.0.1',
    '10.0.0.11',
    '10.0.0.10',
    'fd00::11',
    '192.168.1.5',
  ]);
});

test.each([
  ['of the only default route', [{ dev: 'eth0' }], '10.0.0.11'],
  ['that the route names', [{ dev: 'eth0', prefsrc: '10.0.0.10' }], '10.0.0.10'],
  [
    'of the route with the lower metric',
    [
      { dev: 'eth1', metric: 600 },
      { dev: 'eth0', metric: 100 },
    ],
    '10.0.0.11',
  ],
  ['of no interface if there is no default route', [], undefined],
])('picks the address %s', (_, routes, expected) => {
  expect(addressOfRoute(JSON.stringify(routes), own, isIPv4)).toBe(expected);
});

test('picks the IPv6 address on an IPv6-only host', () => {
  expect(addressOfRoute('[{"dev":"eth0"}]', own, isIPv6)).toBe('fd00::11');
  expect(addressOfRoute('', own, isIPv6)).toBeUndefined();
});
