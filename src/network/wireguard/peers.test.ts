import { expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { parseRoutes, planPodNetwork, routeArguments, routeChanges } from '../pods/plan.ts';
import { publicKeyAnnotation } from './names.ts';
import { otherNodeAddresses, planPeers } from './peers.ts';

const clusterRanges = ['10.1.0.0/16', 'fd01::/56', '10.96.0.0/16'];
const key = (byte: number) => Buffer.alloc(32, byte).toString('base64');

function node(n: number, change: { key?: string; addresses?: string[]; ranges?: string[] } = {}): Node {
  const { addresses = [`192.0.2.${n}`, `2001:db8:0::${n}`], ranges = [`10.1.${n}.0/24`, `fd01:0:0:${n}::/64`] } =
    change;
  return {
    metadata: { name: `n${n}`, annotations: { [publicKeyAnnotation]: change.key ?? key(n) } },
    spec: { podCIDRs: ranges },
    status: {
      addresses: addresses.map((address) => ({ type: 'InternalIP', address })),
      conditions: [{ type: 'Ready', status: 'True' }],
    },
  };
}

function plan(...others: Node[]) {
  const nodes = [node(1), ...others];
  const links = [{ name: 'eth0', mtu: 9_000, addresses: ['192.0.2.1/24'] }];
  const input = { nodeName: 'n1', nodes, links, dns: ['10.96.0.10'], wireguardDevice: 'trimast-wg0' };
  const pods = planPodNetwork({ ...input, overlay: 'always' })!;
  return { pods, ...planPeers({ nodeName: 'n1', nodes, clusterRanges, routes: pods.routes }) };
}

test("a peer's allowed IPs are its pod ranges and addresses, plus the DNS address for the peer that is this node's DNS fallback", () => {
  const { peers, problems } = plan(node(2), node(3, { addresses: ['2001:db8::3'] }));
  expect(problems).toEqual([]);
  expect(peers).toEqual([
    {
      publicKey: key(2),
      endpoint: '192.0.2.2:51884',
      allowedIps: ['10.1.2.0/24', '10.96.0.10/32', '192.0.2.2/32', '2001:db8::2/128', 'fd01:0:0:2::/64'],
    },
    {
      publicKey: key(3),
      endpoint: '[2001:db8::3]:51884',
      allowedIps: ['10.1.3.0/24', '2001:db8::3/128', 'fd01:0:0:3::/64'],
    },
  ]);
});

test.each(['', 'remove', `${key(2)} `, key(0), key(2).slice(1)])(
  'ignores the invalid key "%s" without affecting other nodes',
  (text) => {
    const { peers, problems, pods } = plan(node(2, { key: text }), node(3));
    expect(peers.map(({ publicKey }) => publicKey)).toEqual([key(3)]);
    expect(problems).toEqual(['node n2 has no WireGuard key']);
    expect(pods.routes).toContainEqual({ destination: '10.1.2.0/24', gateway: '10.1.2.0', device: 'trimast-wg0' });
  },
);

test('a key, address or range that two nodes claim is granted to neither', () => {
  expect(plan(node(2), node(3, { key: key(2) })).peers).toEqual([]);
  expect(plan(node(2, { key: key(1) })).peers).toEqual([]);
  const { peers, problems } = plan(node(2), node(3, { addresses: ['192.0.2.2'], ranges: ['10.1.2.0/24'] }));
  expect(peers.map(({ allowedIps }) => allowedIps)).toEqual([['2001:db8::2/128', 'fd01:0:0:2::/64'], []]);
  expect(problems).toContain('node n3 shares 192.0.2.2 with another node');
});

test('a pod or Service address that a node reports as its own is ignored', () => {
  const greedy = node(3, { addresses: ['10.1.2.7', '10.96.0.1', 'nonsense', '192.0.2.3', '192.0.2.99'], ranges: [] });
  expect(plan(node(2), greedy).peers[1]!.allowedIps).toEqual(['192.0.2.3/32']);
  expect(otherNodeAddresses('n1', [node(1), greedy], clusterRanges)).toEqual(['192.0.2.3']);
});

test('encrypted routes replace plain ones and VXLAN, and read back as unchanged', () => {
  const { pods } = plan(node(2));
  expect(pods).toMatchObject({ mtu: 8_920, tunnel: undefined });
  const wanted = pods.routes.slice(0, 1);
  expect(routeArguments(wanted[0]!, pods).join(' ')).toBe('10.1.2.0/24 dev trimast-wg0 src 10.1.1.0 proto 84');
  expect(routeChanges(parseRoutes('10.1.2.0/24 dev trimast-wg0 scope link src 10.1.1.0'), wanted).replace).toEqual([]);
  expect(routeChanges(parseRoutes('10.1.2.0/24 via 192.0.2.2 dev eth0'), wanted).replace).toEqual(wanted);
});
