import { describe, expect, it } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { providedAddressAnnotation, uninitializedTaint } from '../../api/kinds/node/of-cloud.ts';
import type { Machine } from '../provider.ts';
import { planNode } from './plan.ts';

const other = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };
const internal = (address: string) => ({ type: 'InternalIP', address });
const external = { type: 'ExternalIP', address: '198.51.100.1' };
const hostname = { type: 'Hostname', address: 'n' };

function node(spec: Node['spec'] = { taints: [uninitializedTaint, other] }, metadata: Node['metadata'] = {}): Node {
  return { metadata: { name: 'n', ...metadata }, spec, status: { addresses: [internal('10.0.0.1'), hostname] } };
}
const machine: Machine = {
  node: 'n',
  state: 'running',
  providerId: 'c://1',
  addresses: [external, internal('10.0.0.9'), internal('10.0.0.1')],
  zone: 'z',
  region: 'r',
  type: 't',
  labels: { rack: '7', present: 'new', 'node.kubernetes.io/x': 'y', 'sub.k8s.io/x': 'y' },
};

describe('planNode', () => {
  it('initializes a new Node from its machine, including the legacy labels', () => {
    const plan = planNode(node(undefined, { labels: { present: 'old' } }), machine);
    expect(plan).toEqual({
      addresses: [external, internal('10.0.0.9'), internal('10.0.0.1'), hostname],
      providerId: 'c://1',
      taints: [other],
      labels: {
        rack: '7',
        'topology.kubernetes.io/zone': 'z',
        'failure-domain.beta.kubernetes.io/zone': 'z',
        'topology.kubernetes.io/region': 'r',
        'failure-domain.beta.kubernetes.io/region': 'r',
        'node.kubernetes.io/instance-type': 't',
        'beta.kubernetes.io/instance-type': 't',
      },
    });
  });

  it("lists the agent's listen address first, and omits other addresses of that type", () => {
    const annotations = { [providedAddressAnnotation]: '10.0.0.1' };
    expect(planNode(node(undefined, { annotations }), machine).addresses).toEqual([
      internal('10.0.0.1'),
      external,
      hostname,
    ]);
    const elsewhere = { [providedAddressAnnotation]: '10.0.0.2' };
    expect(planNode(node(undefined, { annotations: elsewhere }), machine)).toEqual({
      problem: "the machine's addresses do not include 10.0.0.2, on which the node's agent listens",
    });
  });

  it("leaves a Node uninitialized while the cloud's data is incomplete, and reports the reason", () => {
    expect(planNode(node(), undefined).problem).toContain('does not know');
    expect(planNode(node(), { node: 'n', state: 'gone' }).problem).toContain('does not exist');
    expect(planNode(node(), { node: 'n', state: 'running' }).problem).toContain('no provider ID');
  });

  it('updates only the addresses of an initialized Node, and never to an empty list', () => {
    const used = node({ providerID: 'c://1' });
    expect(planNode(used, machine)).toEqual({ addresses: expect.arrayContaining([external, hostname]) });
    expect(planNode(used, { ...machine, addresses: [] })).toEqual({});
    expect(planNode(used, { ...machine, addresses: [internal('10.0.0.1')] })).toEqual({});
    expect(planNode(used, undefined)).toEqual({});
  });
});
