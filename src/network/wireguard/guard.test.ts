import { expect, test } from 'vitest';
import { guardTable } from './guard.ts';

const { chains, sets } = guardTable({
  device: 'wg0',
  ownRanges: ['10.1.0.0/24', 'fd00:1::/64'],
  protectedRanges: ['10.1.0.0/16', 'fd00::/16'],
  nodeAddresses: ['192.0.2.2', '2001:db8::2'],
});

test('cluster traffic leaves only through the device or loopback', () => {
  expect(chains.get('leaving')?.rules).toEqual([
    'oifname "wg0" accept',
    'oifname "lo" accept',
    'ip daddr @cluster4 ip daddr != @own4 counter drop',
    'ip6 daddr @cluster6 ip6 daddr != @own6 counter drop',
    'ip saddr @own4 ip daddr @nodes4 counter drop',
    'ip6 saddr @own6 ip6 daddr @nodes6 counter drop',
    'ip daddr @nodes4 ct status dnat ct direction original counter drop',
    'ip6 daddr @nodes6 ct status dnat ct direction original counter drop',
  ]);
});

test("other nodes' pod traffic arrives only through the device or loopback", () => {
  expect(chains.get('arriving')?.rules).toEqual([
    'iifname "wg0" accept',
    'iifname "lo" accept',
    'ip saddr @cluster4 ip saddr != @own4 counter drop',
    'ip6 saddr @cluster6 ip6 saddr != @own6 counter drop',
  ]);
});

test('each set holds the ranges of its family', () => {
  expect(Object.fromEntries([...sets].map(([name, { elements }]) => [name, [...elements.keys()].join()]))).toEqual({
    ...{ own4: '10.1.0.0/24', cluster4: '10.1.0.0/16', nodes4: '192.0.2.2' },
    ...{ own6: 'fd00:1::/64', cluster6: 'fd00::/16', nodes6: '2001:db8::2' },
  });
});
