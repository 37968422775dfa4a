import { describe, expect, it } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { Endpoint } from '../../api/generated/types/discovery-v1.ts';
import { nodeOf } from '../testing/objects.ts';
import { withZoneHints, zoneShares } from './zone-hints.ts';

function node(name: string, zone: string | undefined, cpu: string, more: Partial<Node['metadata']> = {}): Node {
  const made = nodeOf(name);
  const labels = { ...(zone && { 'topology.kubernetes.io/zone': zone }), ...more?.labels };
  return { ...made, metadata: { ...made.metadata, labels }, status: { ...made.status, allocatable: { cpu } } };
}

/** Builds one ready endpoint per letter: `aab` gives two in zone a and one in zone b. */
const endpoints = (zones: string): Endpoint[] =>
  [...zones].map((zone, i) => ({ addresses: [`10.0.0.${i}`], conditions: { ready: true }, zone }));

const hints = (zones: string, shares: ReadonlyMap<string, number> | undefined) =>
  withZoneHints(endpoints(zones), shares)
    .map((endpoint) => endpoint.hints?.forZones?.map(({ name }) => name).join() ?? '-')
    .join('');

describe('zoneShares', () => {
  it('counts the CPUs of ready nodes outside the control plane', () => {
    const master = node('m', 'a', '64', { labels: { 'node-role.kubernetes.io/control-plane': '' } });
    const lost = { ...node('l', 'a', '64'), status: nodeOf('l', 'Unknown').status };
    const shares = zoneShares([node('1', 'b', '6'), node('2', 'a', '1500m'), node('3', 'a', '500m'), master, lost]);
    expect([...shares!]).toEqual([
      ['a', 0.25],
      ['b', 0.75],
    ]);
  });

  it('is undefined with a single zone, or if a node has no zone or no CPUs', () => {
    expect(zoneShares([node('1', 'a', '2'), node('2', 'a', '2')])).toBeUndefined();
    expect(zoneShares([node('1', 'a', '2'), node('2', 'b', '2'), node('3', undefined, '2')])).toBeUndefined();
    expect(zoneShares([node('1', 'a', '2'), node('2', 'b', '0')])).toBeUndefined();
  });
});

describe('withZoneHints', () => {
  const even = new Map([
    ['a', 0.5],
    ['b', 0.5],
  ]);

  it.each([
    ['own zone where it has its share', 'abab', even, 'abab'],
    ['a little more than the share stays', 'aaaabbb', even, 'aaaabbb'],
    ['none where it cannot be fair', 'aaabb', even, '-----'],
    ['a zone without endpoints gets some', 'aaaa', even, 'aabb'],
    [
      'a small zone keeps one',
      'aabbbb',
      new Map([
        ['a', 0.1],
        ['b', 0.9],
      ]),
      'abbbbb',
    ],
    ['none with fewer endpoints than zones', 'a', even, '-'],
    ['none for an endpoint of an unknown zone', 'abz', even, '---'],
    ['none without shares', 'abab', undefined, '----'],
  ])('%s', (_name, zones, shares, expected) => {
    expect(hints(zones, shares)).toBe(expected);
  });

  it('gives each ready endpoint a zone, and keeps its traffic at most 20 % above the average', () => {
    for (const zones of ['aaaaaaaaaab', 'aaabbbccc', 'abbbbbbbbbbbbbbbc', 'cccccccccc']) {
      const shares = new Map([
        ['a', 0.2],
        ['b', 0.3],
        ['c', 0.5],
      ]);
      const given = hints(zones, shares);
      expect(given).not.toContain('-');
      for (const [zone, share] of shares) {
        const count = given.split(zone).length - 1;
        expect((share * zones.length) / count).toBeLessThanOrEqual(1.2);
      }
    }
  });
});
