import { describe, expect, it } from 'vitest';
import { closedToPods } from './advice.ts';
import { describeFilterTable, parseFilterTable, planFilterTable } from './iptables-plan.ts';
import { mergeRanges } from './merge-ranges.ts';
import { noTraffic } from './types.ts';

const traffic = { ranges: ['10.128.0.0/23'], dns: ['10.96.0.10'], ports: [6443] };
const table = (...lines: string[]) => parseFilterTable(lines.join('\n'));
const plan = (...lines: string[]) => planFilterTable(table(...lines), traffic);
const ours = [
  '-N TRIMAST-FORWARD',
  '-A TRIMAST-FORWARD -s 10.128.0.0/23 -j ACCEPT',
  '-A TRIMAST-FORWARD -d 10.128.0.0/23 -j ACCEPT',
  '-A FORWARD -j TRIMAST-FORWARD',
];

describe('planFilterTable', () => {
  it('plans no changes for a table that accepts by default', () => {
    expect(plan('-P FORWARD ACCEPT', '-A FORWARD -s 192.0.2.1/32 -j DROP')).toEqual([]);
  });

  it("appends its jump after Docker's rules, and is idempotent", () => {
    const docker = ['-P FORWARD DROP', '-N DOCKER-USER', '-A FORWARD -j DOCKER-USER', '-A DOCKER-USER -j RETURN'];
    expect(plan(...docker)).toEqual(ours);
    expect(plan(...docker, ...ours)).toEqual([]);
  });

  it('inserts its jump after specific drop rules and before a final log and reject', () => {
    const rules = ['-d 192.0.2.1/32 -j DROP', '-j LOG', '-m comment --comment "the rest" -j REJECT'];
    expect(plan('-P FORWARD ACCEPT', ...rules.map((rule) => `-A FORWARD ${rule}`)).at(-1)).toBe(
      '-I FORWARD 2 -j TRIMAST-FORWARD',
    );
  });

  it('moves its jump in front of a chain that drops everything', () => {
    const lines = ['-P FORWARD ACCEPT', '-N last', '-A last -j DROP', '-A FORWARD -j last', ...ours];
    expect(describeFilterTable(table(...lines), 'iptables')?.closed).toEqual(['forward']);
    expect(plan(...lines)).toEqual(['-D FORWARD -j TRIMAST-FORWARD', '-I FORWARD 1 -j TRIMAST-FORWARD']);
  });

  it('lets pods reach DNS if the INPUT policy is DROP', () => {
    expect(plan('-P INPUT DROP')).toContain(
      '-A TRIMAST-INPUT -s 10.128.0.0/23 -d 10.96.0.10/32 -p udp -m udp --dport 53 -j ACCEPT',
    );
  });

  it('removes only its own rules', () => {
    expect(planFilterTable(table('-P FORWARD DROP', '-A FORWARD -i docker0 -j ACCEPT', ...ours), noTraffic)).toEqual([
      '-D FORWARD -j TRIMAST-FORWARD',
      '-F TRIMAST-FORWARD',
      '-X TRIMAST-FORWARD',
    ]);
  });
});

it('closedToPods ignores an IP family that pods do not have', () => {
  const firewalls = [{ ...describeFilterTable(table('-P FORWARD DROP'), 'ip6tables')!, family: 'ip6' as const }];
  expect(closedToPods({ firewalls, ranges: traffic.ranges })).toEqual([]);
  expect(closedToPods({ firewalls, ranges: ['fd00::/64'] })).toEqual(firewalls);
});

it.each([
  [Array.from({ length: 256 }, (_, index) => `10.1.${index}.0/24`), ['10.1.0.0/16']],
  [
    ['10.1.2.0/24', '10.1.1.0/24', '10.1.1.0/25'],
    ['10.1.1.0/24', '10.1.2.0/24'],
  ],
  [
    ['fd00:0:0:1::/64', 'fd00:0::/64', '10.0.0.0/8'],
    ['10.0.0.0/8', 'fd00::/63'],
  ],
  [['', '0.0.0.0/0', '10.0.0.1/24', '10.0.0.0/33', '10.0.0.0/8 -j DROP'], []],
])('mergeRanges joins adjacent ranges and omits unusable ones (%#)', (ranges, merged) => {
  expect(mergeRanges(ranges)).toEqual(merged);
});
