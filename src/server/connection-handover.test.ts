import { expect, test } from 'vitest';
import { handoverScript } from './connection-handover.ts';

test("TCP segments of unknown connections are forwarded to the previous holder of the virtual IP, except on the masters' own ports", () => {
  expect(handoverScript({ address: '192.0.2.7', ownPorts: [6443, 6444, 6443] }, '192.0.2.1')).toContain(
    'ip daddr 192.0.2.7 fib daddr type local tcp dport != { 6443, 6444 } tcp flags & syn == 0 ' +
      'ct state { new, invalid } ip ttl > 8 ip ttl set 8 dup to 192.0.2.1 drop',
  );
  expect(handoverScript({ address: 'fd00::7', ownPorts: [6443] }, 'fd00::1')).toMatch(
    /ip6 daddr fd00::7 .* ip6 hoplimit > 8 ip6 hoplimit set 8 dup to fd00::1 drop/,
  );
});

test('if the virtual IP has no previous holder, the script only removes the nftables table', () => {
  expect(handoverScript({ address: '192.0.2.7', ownPorts: [6443] })).toBe(
    'add table ip trimast-handover\ndelete table ip trimast-handover\n',
  );
});
