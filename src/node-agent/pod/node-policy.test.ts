import { describe, expect, it } from 'vitest';
import type { Container } from '../../api/generated/types/core-v1.ts';
import { containerConfig, linuxResources, sandboxConfig } from '../runtime/cri/convert.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { containerSpec } from './container-spec.ts';
import type { NodePolicy } from './node-policy.ts';
import { sandboxSpec } from './sandbox-spec.ts';
import type { WantedPod } from './types.ts';

const gi = 2 ** 30;
const node: NodePolicy = {
  cgroups: { isV2: true, hasSwap: true, hasHugetlb: true },
  memoryBytes: 8 * gi,
  swapBytes: 4 * gi,
  hugePages: [
    { resource: 'hugepages-2Mi', cgroupSize: '2MB', totalBytes: gi },
    { resource: 'hugepages-1Gi', cgroupSize: '1GB', totalBytes: 0 },
  ],
};
const namespaces = { hostNetwork: false, hostPid: false, hostIpc: false, sharePid: false };

function specOf(own: Partial<Container>, policy: Partial<NodePolicy> = {}, spec: Partial<WantedPod['spec']> = {}) {
  const container = testContainer('app', own);
  return containerSpec(testPod({ containers: [container], ...spec }), container, {
    ...{ attempt: 0, streak: 0, kind: 'regular', image: { id: 'i', username: 'www' }, env: [], mounts: [] },
    ...{ nodeMemoryBytes: node.memoryBytes, seccompDir: '/s', hasAppArmor: false, policy: { ...node, ...policy } },
  });
}
const linuxOf = (...args: Parameters<typeof specOf>) => containerConfig(specOf(...args), namespaces).linux;

describe('swap', () => {
  const burstable = { resources: { requests: { memory: '2Gi' }, limits: { memory: '3Gi' } } };
  const limited = { swapBehavior: 'LimitedSwap' } as const;

  it.each([
    ['by default', burstable, {}, {}, 0],
    ['in proportion to the request', burstable, limited, {}, gi],
    ['without a request', {}, limited, {}, 0],
    [
      'with a request equal to the limit',
      { resources: { requests: { memory: '1Gi' }, limits: { memory: '1Gi' } } },
      limited,
      {},
      0,
    ],
    ['for a critical pod', burstable, limited, { priority: 2_000_000_000 }, 0],
  ])('on cgroup v2, %s', (_, own, policy, spec, bytes) => {
    expect(linuxResources(specOf(own, policy, spec).resources).unified).toEqual({ 'memory.swap.max': String(bytes) });
  });

  it('is disabled on cgroup v1 for a container with a memory limit, and not configured on a kernel without swap accounting', () => {
    const on = (hasSwap: boolean) =>
      linuxOf(burstable, { ...limited, cgroups: { isV2: false, hasSwap, hasHugetlb: false } });
    expect(on(true)?.resources?.memorySwapLimitInBytes).toBe(BigInt(3 * gi));
    expect(on(false)?.resources?.memorySwapLimitInBytes).toBe(0n);
  });
});

it("limits huge pages to the container's limit, or else the pod's, and limits other page sizes to 0", () => {
  const pages = (amount: string) => ({ requests: { 'hugepages-2Mi': amount }, limits: { 'hugepages-2Mi': amount } });
  const limits = (mebibytes: number) => [
    { pageSize: '2MB', limit: BigInt(mebibytes * 2 ** 20) },
    { pageSize: '1GB', limit: 0n },
  ];
  expect(linuxOf({ resources: pages('4Mi') }, {}, { resources: pages('8Mi') })?.resources?.hugepageLimits).toEqual(
    limits(4),
  );
  expect(linuxOf({}, {}, { resources: pages('8Mi') })?.resources?.hugepageLimits).toEqual(limits(8));
  expect(linuxOf({})?.resources?.hugepageLimits).toEqual([]);
});

it("passes SELinux options and sysctls to the runtime; a container's SELinux options replace the pod's", () => {
  const securityContext = { seLinuxOptions: { level: 's0:c1,c2', user: 'system_u' } };
  const ofPod = { user: 'system_u', role: '', type: '', level: 's0:c1,c2' };
  const own = { securityContext: { seLinuxOptions: { type: 'spc_t' } } };
  expect(linuxOf({}, {}, { securityContext })?.securityContext?.selinuxOptions).toEqual(ofPod);
  expect(linuxOf(own, {}, { securityContext })?.securityContext?.selinuxOptions).toEqual({
    user: '',
    role: '',
    type: 'spc_t',
    level: '',
  });
  expect(linuxOf({})?.securityContext?.selinuxOptions).toBeUndefined();
  const sysctls = [{ name: 'net/ipv4/conf/eth0.5/rp_filter', value: '1' }];
  const sandbox = sandboxSpec(testPod({ securityContext: { ...securityContext, sysctls } }), {
    ...{ attempt: 0, logDirectory: '', cgroupParent: '', runtimeHandler: '', clusterDns: [], clusterDomain: 'c' },
    hostDns: { servers: [], searches: [], options: [] },
  });
  expect(sandboxConfig(sandbox).linux?.securityContext?.selinuxOptions).toEqual(ofPod);
  expect(sandbox.sysctls).toEqual({ 'net.ipv4.conf.eth0/5.rp_filter': '1' });
});

it('applies the default seccomp profile only to containers that name none', () => {
  const unconfined = { defaultSeccompProfile: 'Unconfined' } as const;
  const securityContext = { seccompProfile: { type: 'RuntimeDefault' } };
  expect(specOf({}).security.seccomp.type).toBe('RuntimeDefault');
  expect(specOf({}, unconfined).security.seccomp.type).toBe('Unconfined');
  expect(specOf({}, unconfined, { securityContext }).security.seccomp.type).toBe('RuntimeDefault');
});

it("keeps the image's named user when only a group is given", () => {
  const security = linuxOf({ securityContext: { runAsGroup: 5 } })?.securityContext;
  expect([security?.runAsUsername, security?.runAsUser]).toEqual(['www', undefined]);
});

it("computes a container's OOM score from its share of the pod-level memory request, and gives a node-critical pod -997", () => {
  const containers = [testContainer('app'), testContainer('other')];
  const resources = { requests: { memory: '4Gi' }, limits: { memory: '6Gi' } };
  expect(specOf({}, {}, { containers, resources }).resources.oomScoreAdj).toBe(750);
  expect(specOf({}, {}, { priorityClassName: 'system-node-critical' }).resources.oomScoreAdj).toBe(-997);
});
