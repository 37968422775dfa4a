import { expect, test } from 'vitest';
import { findings, update } from './testing/harness.ts';

const mapped = '::ffff:10.0.0.1';
const ports = [{ port: 80 }];
const addresses = ['2001:db8::1', mapped, '::ffff:a00:2'];
const blocks = ['10.0.0.0/8', '10.0.0.1/8', '2001:db8::1/64'];
const mappedBlocks = ['10.0.0.0/8', '::ffff:10.0.0.0/104', '::ffff:11.0.0.0/104'];
const balancer = (ranges: string[]) => ({ spec: { ports, type: 'LoadBalancer', loadBalancerSourceRanges: ranges } });
const policy = (list: string[]) => ({ spec: { egress: list.map((cidr) => ({ to: [{ ipBlock: { cidr } }] })) } });

test.each<[string, string[], (values: string[]) => Record<string, unknown>]>([
  ['Service', addresses, (externalIPs) => ({ spec: { ports, externalIPs } })],
  ['Service', mappedBlocks, balancer],
  ['Endpoints', addresses, (ips) => ({ subsets: [{ addresses: ips.map((ip) => ({ ip })) }] })],
  ['EndpointSlice', addresses, (ips) => ({ addressType: 'IPv6', endpoints: [{ addresses: ips }] })],
  ['Node', blocks, (podCIDRs) => ({ spec: { podCIDRs } })],
  ['NetworkPolicy', mappedBlocks, policy],
])(
  'a %s rejects a new ambiguous address, but allows an update to keep a stored one: %j',
  (kind, [good = '', stored = '', added = ''], of) => {
    expect(findings(kind, of([good]))).toEqual([]);
    expect(findings(kind, of([stored]))).toEqual([expect.stringMatching(/IPv4-mapped|beyond the prefix length/)]);
    const changeTo = (values: string[]) =>
      update(kind, of([stored]), (object) => Object.assign(object, of(values))).fields;
    expect(changeTo([good, stored])).toEqual([]);
    expect(changeTo([stored, added])).toEqual([expect.stringContaining('[1]')]);
  },
);

test.each([
  ['Service', balancer(blocks)],
  ['NetworkPolicy', policy(blocks)],
  ['NetworkPolicy', { spec: { egress: [{ to: [{ ipBlock: { cidr: '10.0.0.1/8', except: ['10.1.0.1/16'] } }] }] } }],
])('a %s accepts a range with host bits: %j', (kind, object) => {
  expect(findings(kind, object)).toEqual([]);
});
