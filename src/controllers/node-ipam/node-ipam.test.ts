import { afterEach, expect, it } from 'vitest';
import type { Event, Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { nodeOf } from '../testing/objects.ts';
import { nodeIpamController } from './controller.ts';
import { nextRange, parseCidr } from './plan.ts';

let h: Harness | undefined;
afterEach(() => h?.stop());

it.each([
  ['10.244.0.0/16', 24, [], '10.244.0.0/24'],
  ['10.244.0.0/16', 24, ['10.244.0.0/24', '10.244.2.0/24'], '10.244.1.0/24'],
  ['10.0.0.0/8', 24, ['10.0.0.0/16'], '10.1.0.0/24'],
  ['200.0.0.0/8', 26, ['200.0.0.64/26', '200.0.0.0/28'], '200.0.0.128/26'],
  ['10.244.0.0/24', 24, ['10.244.0.0/24'], undefined],
  ['10.244.0.0/16', 24, ['192.168.0.0/24'], '10.244.0.0/24'],
  ['10.244.0.0/16', 24, ['fd00::/64'], '10.244.0.0/24'],
  ['fd00:7::/48', 64, ['fd00:7::/64', '10.244.0.0/24', 'fd00:7:0:2::/64'], 'fd00:7:0:1::/64'],
  ['fd00::/63', 64, ['fd00::/62'], undefined],
  ['10.244.0.0/24', 16, [], undefined],
])('returns the lowest free range within %s that has prefix length /%s', (podCidr, mask, taken, expected) => {
  expect(nextRange(podCidr, mask, taken)).toBe(expected);
});

it('rejects an invalid CIDR', () => {
  for (const cidr of ['10.0.0.0', '10.0.0.256/8', 'fd00::/129', '1.2.3.4/33'])
    expect(() => parseCidr(cidr)).toThrow(cidr);
});

it('assigns distinct ranges to concurrent nodes, and reports exhaustion until a node is deleted', async () => {
  h = harness();
  const { client, context } = h;
  void nodeIpamController(context, { podCidr: '10.244.0.0/22', nodeCidrMaskSize: 24 }).run();
  client.holdWatches(resources.nodes);
  await Promise.all(['a', 'b', 'c', 'd', 'e'].map((name) => client.create(resources.nodes, nodeOf(name))));
  client.releaseWatches();
  const ranges = () => client.all<Node>(resources.nodes).map((node) => node.spec?.podCIDR);
  await client.until(() => client.all<Event>(resources.events).some(({ reason }) => reason === 'CIDRNotAvailable'));
  expect(ranges()).toEqual(['10.244.0.0/24', '10.244.1.0/24', '10.244.2.0/24', '10.244.3.0/24', undefined]);
  await client.delete(resources.nodes, { name: 'b' });
  await client.until(() => ranges().includes('10.244.1.0/24'));
  expect(new Set(ranges()).size).toBe(4);
});

it('gives a node of a dual-stack cluster one range of each family', async () => {
  h = harness();
  const { client, context } = h;
  void nodeIpamController(context, { podCidr: '10.244.0.0/16,fd00:7::/48', nodeCidrMaskSize: 24 }).run();
  await Promise.all(['a', 'b'].map((name) => client.create(resources.nodes, nodeOf(name))));
  const ranges = () => client.all<Node>(resources.nodes).map((node) => node.spec?.podCIDRs);
  await client.until(() => ranges().every((its) => its?.length === 2));
  expect(ranges().flat().sort()).toEqual(['10.244.0.0/24', '10.244.1.0/24', 'fd00:7:0:1::/64', 'fd00:7::/64']);
});

it('assigns an added range to waiting nodes, and skips ranges that other clients assign meanwhile', async () => {
  h = harness();
  const { client, context } = h;
  let changed = () => {};
  const options = {
    podCidr: '10.244.0.0/24,fd00:7::/48',
    nodeCidrMaskSize: 24,
    exhaustedAdvice: 'add one',
    onPodCidrChange(listener: () => void) {
      changed = listener;
    },
  };
  void nodeIpamController(context, options).run();
  const rangesOf = (name: string) => client.find<Node>(resources.nodes, { name })?.spec?.podCIDRs;
  for (const name of ['a', 'b']) await client.create(resources.nodes, nodeOf(name));
  await client.until(() => client.all<Event>(resources.events).some(({ message }) => message?.endsWith(': add one')));
  options.podCidr += ',10.9.0.0/22';
  changed();
  await client.until(() => rangesOf('b') !== undefined);
  expect(rangesOf('b')).toEqual(['10.9.0.0/24', 'fd00:7:0:1::/64']);
  await client.create(resources.nodes, { ...nodeOf('foreign'), spec: { podCIDR: '10.9.1.0/24' } });
  await client.create(resources.nodes, nodeOf('c'));
  await client.until(() => rangesOf('c') !== undefined);
  expect(rangesOf('c')![0]).toBe('10.9.2.0/24');
});
