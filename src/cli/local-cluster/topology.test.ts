import { createHash } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { overlap, parseCidr } from '../host/cidr.ts';
import {
  type Cluster,
  endpoint,
  ipv6AddressOf,
  limits,
  membersOfKind,
  nodeNames,
  planCluster,
  type TopologyRequest,
} from './topology.ts';

const hashOf = (text: string) => createHash('sha256').update(text).digest('hex');

function plan(request: Partial<TopologyRequest> = {}): Cluster {
  const defaults = {
    hash: hashOf('/x'),
    masters: 3,
    workers: 2,
    hollow: 0,
    runtime: 'containerd',
    occupied: [],
  } as const;
  return planCluster({ ...defaults, ...request });
}

const shapes = fc.record({
  hash: fc.string().map(hashOf),
  masters: fc.integer({ min: 1, max: limits.masters }),
  workers: fc.integer({ min: 0, max: limits.workers }),
  hollow: fc.integer({ min: 0, max: limits.hollow }),
  runtime: fc.constantFrom('containerd' as const, 'hollow' as const),
});

describe('planCluster', () => {
  it('keeps every member out of the load balancer pool, which begins at .201', () => {
    const { members } = plan({ workers: limits.workers, hollow: 10 });
    expect(members.filter(({ address }) => Number(address.split('.').at(-1)) >= 201)).toEqual([]);
  });

  it('gives every listener a unique address and every member a unique name', () => {
    fc.assert(
      fc.property(shapes, (shape) => {
        const { members } = plan(shape);
        const listeners = members.flatMap((member) => Object.keys(member.ports).map((port) => endpoint(member, port)));
        expect(new Set(listeners).size).toBe(listeners.length);
        expect(new Set(members.map((member) => member.name)).size).toBe(members.length);
        for (const member of members) for (const port of Object.values(member.ports)) expect(port).toBeLessThan(32_768);
      }),
    );
  });

  it('keeps interface names within 15 characters, and derives bridge and namespace names from the cluster ID', () => {
    fc.assert(
      fc.property(shapes, (shape) => {
        const { id, members, network } = plan({ ...shape, runtime: 'containerd' });
        expect(network.bridge).toBe(`tm${id}`);
        for (const member of members.filter((one) => one.kind !== 'lb')) {
          expect(member.hostInterface!.length).toBeLessThanOrEqual(15);
          expect(member.namespace).toContain(id);
        }
      }),
    );
  });

  it('plans host and pod ranges that avoid those in use, and that overlap neither each other nor the Service range', () => {
    const used = fc.array(
      fc.tuple(fc.integer({ min: 64, max: 254 }), fc.integer({ min: 0, max: 255 }), fc.integer({ min: 16, max: 32 })),
      { maxLength: 40 },
    );
    fc.assert(
      fc.property(shapes, used, (shape, ranges) => {
        const occupied = ranges.map(([second, third, length]) => `10.${second}.${third}.0/${length}`);
        // Limits the hollow nodes, because more need so large a pod range that no free one may be left.
        const hollow = Math.min(shape.hollow, 1_000);
        const { network } = plan({ ...shape, hollow, runtime: 'containerd', occupied });
        const own = [network.hostCidr!, network.podCidr, network.serviceCidr].map(parseCidr);
        for (const range of own.slice(0, 2)) {
          for (const other of occupied.map(parseCidr)) expect(overlap(range, other)).toBe(false);
        }
        for (const [i, a] of own.entries()) for (const b of own.slice(i + 1)) expect(overlap(a, b)).toBe(false);
      }),
    );
  });

  it('has a pod range for every node, each large enough for 110 pods', () => {
    for (const hollow of [0, 250, 256, 257, 1_000, limits.hollow]) {
      const { podCidr, nodeCidrMaskSize } = plan({ runtime: 'containerd', workers: 2, hollow }).network;
      expect(2 ** (nodeCidrMaskSize - parseCidr(podCidr).prefixLength)).toBeGreaterThanOrEqual(hollow + 2);
      expect(2 ** (32 - nodeCidrMaskSize) - 2).toBeGreaterThanOrEqual(110);
      expect(overlap(parseCidr(podCidr), parseCidr('10.128.0.0/9'))).toBe(true);
    }
  });

  it('chooses another host range if its first choice is already in use', () => {
    const first = plan();
    const second = plan({ occupied: [first.network.hostCidr!, '0.0.0.0/0', '10.0.0.0/8'] });
    expect(second.network.hostCidr).not.toBe(first.network.hostCidr);
  });

  it('chooses another block of ports if its first choice is in use', () => {
    const first = plan({ runtime: 'hollow' });
    const taken = membersOfKind(first, 'lb')[0]!.ports.api!;
    const second = plan({ runtime: 'hollow', isFree: (port) => port !== taken });
    expect(membersOfKind(second, 'lb')[0]!.ports.api).not.toBe(taken);
  });

  it('gives each real worker a containerd and an agent, and hollow workers no containerd', () => {
    const real = plan({ hollow: 10 });
    expect(membersOfKind(real, 'containerd').map((member) => member.name)).toEqual([
      'worker-1-containerd',
      'worker-2-containerd',
    ]);
    expect(real.members.find((member) => member.name === 'worker-1')?.hollowNodes).toBeUndefined();
    const hollow = plan({ runtime: 'hollow' });
    expect(membersOfKind(hollow, 'containerd')).toEqual([]);
    expect(membersOfKind(hollow, 'agent').map((member) => member.hollowNodes)).toEqual([1, 1]);
    expect(hollow.members.every((member) => member.address === '127.0.0.1')).toBe(true);
  });

  it('rejects out-of-range numbers and names the option', () => {
    expect(() => plan({ masters: 0 })).toThrow('--masters 0');
    expect(() => plan({ workers: 1000 })).toThrow('--workers 1000');
    expect(() => plan({ hollow: 1.5 })).toThrow('--hollow 1.5');
  });
});

describe('dual stack', () => {
  it("gives hosts, pods and Services separate IPv6 ranges, and derives a host's IPv6 address from its IPv4 address", () => {
    const cluster = plan({ ipFamily: 'dual', hash: 'abcdef0123456789' });
    expect(cluster.network.ipv6).toEqual({
      hostCidr: 'fdab:cdef:123:1::/64',
      podCidr: 'fdab:cdef:123:8000::/49',
      serviceCidr: 'fdab:cdef:123:2::/108',
    });
    const worker = cluster.members.find(({ name }) => name === 'worker-2')!;
    expect(ipv6AddressOf(cluster, worker.address)).toBe('fdab:cdef:123:1::66');
    expect(ipv6AddressOf(plan(), worker.address)).toBeUndefined();
  });
});

describe('IPv6 only', () => {
  it('gives hosts, pods and Services only IPv6 addresses, with the same host numbers as in IPv4', () => {
    const { network, members } = plan({ ipFamily: 'ipv6', hash: 'abcdef0123456789', workers: 1, masters: 1 });
    expect(network).toMatchObject({
      hostCidr: 'fdab:cdef:123:1::/64',
      podCidr: 'fdab:cdef:123:8000::/49',
      serviceCidr: 'fdab:cdef:123:2::/108',
    });
    expect(network.ipv6).toBeUndefined();
    expect(members.map(({ address }) => address)).toEqual([
      'fdab:cdef:123:1::1',
      'fdab:cdef:123:1::b',
      'fdab:cdef:123:1::65',
      'fdab:cdef:123:1::65',
    ]);
    expect(endpoint(members[1]!, 'api')).toBe('[fdab:cdef:123:1::b]:6443');
  });

  it('is rejected for hollow nodes, which have no network namespace', () => {
    expect(() => plan({ ipFamily: 'ipv6', runtime: 'hollow' })).toThrow('--ip-family ipv6 needs root and containerd');
  });
});

describe('the virtual address', () => {
  it('is one of the last addresses of the host range, chosen automatically or as requested', () => {
    const cluster = plan({ virtualAddress: 'auto' });
    const base = cluster.network.hostCidr!.replace('.0/24', '');
    expect(cluster.network.virtualAddress).toBe(`${base}.251`);
    expect(plan({ virtualAddress: `${base}.254` }).network.virtualAddress).toBe(`${base}.254`);
    expect(plan().network.virtualAddress).toBeUndefined();
    expect(() => plan({ virtualAddress: `${base}.11` })).toThrow(
      `--virtual-address ${base}.11: expected auto, or one of`,
    );
    expect(() => plan({ virtualAddress: 'auto', runtime: 'hollow' })).toThrow('needs root and containerd');
  });
});

describe('nodeNames', () => {
  it("returns the member's name for one node, and numbered names for several", () => {
    const member = { name: 'hollow', kind: 'agent', address: '', ports: {} } as const;
    expect(nodeNames({ ...member, hollowNodes: 1 })).toEqual(['hollow']);
    expect(nodeNames({ ...member, hollowNodes: 3 })).toEqual(['hollow-1', 'hollow-2', 'hollow-3']);
  });
});

describe('parseCidr', () => {
  it('parses IPv4 ranges and addresses, and rejects malformed or IPv6 input', () => {
    expect(parseCidr('10.1.2.3/24')).toEqual(parseCidr('10.1.2.0/24'));
    expect(parseCidr('255.255.255.255').prefixLength).toBe(32);
    for (const wrong of ['', '10.0.0', '10.0.0.256', '10.0.0.0/33', 'fd00::/8'])
      expect(() => parseCidr(wrong)).toThrow();
  });
});
