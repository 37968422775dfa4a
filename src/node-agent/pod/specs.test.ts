import { existsSync, globSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { NamespaceMode, Signal, SupplementalGroupsPolicy } from '../../gen/runtime/v1/api_pb.ts';
import { containerConfig, sandboxConfig } from '../runtime/cri/convert.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { containerSpec } from './container-spec.ts';
import { parseResolvConf, podDns } from './pod-dns.ts';
import { pullPolicy } from './pull-image.ts';
import { containerResources } from './qos.ts';
import { sandboxSpec } from './sandbox-spec.ts';
import type { WantedPod } from './types.ts';

const hostDns = { servers: ['192.0.2.53'], searches: ['example.org'], options: ['timeout:1'] };

function sandbox(spec: Partial<WantedPod['spec']>, clusterDns = ['10.96.0.10'], firstHostId?: number) {
  const context = {
    attempt: 0,
    logDirectory: '/logs',
    cgroupParent: '/c',
    runtimeHandler: 'sandboxed',
    clusterDns,
    clusterDomain: 'cluster.local',
    hostDns,
    firstHostId,
  };
  return sandboxSpec(testPod(spec), context);
}

describe('sandboxSpec', () => {
  it('sets the hostname, the pod labels and the namespaces', () => {
    const spec = sandbox({ hostname: 'h', shareProcessNamespace: true });
    expect(spec).toMatchObject({ hostname: 'h', namespaces: { sharePid: true, hostNetwork: false } });
    expect(spec.labels).toMatchObject({ 'io.kubernetes.pod.name': 'web', 'io.kubernetes.pod.uid': 'uid-1' });
  });

  it('maps host ports, except with hostNetwork', () => {
    const containers = [
      testContainer('app', { ports: [{ containerPort: 80, hostPort: 8080 }, { containerPort: 81 }] }),
    ];
    expect(sandbox({ containers }).portMappings).toEqual([
      { protocol: 'TCP', containerPort: 80, hostPort: 8080, hostIp: '' },
    ]);
    expect(sandbox({ containers, hostNetwork: true }).portMappings).toEqual([]);
  });

  it.each([
    ['ClusterFirst', {}, { servers: ['10.96.0.10'], options: ['ndots:5'] }],
    ['Default', { dnsPolicy: 'Default' }, hostDns],
    ['ClusterFirst with hostNetwork', { hostNetwork: true }, hostDns],
    [
      'None',
      { dnsPolicy: 'None', dnsConfig: { nameservers: ['192.0.2.1'] } },
      { servers: ['192.0.2.1'], searches: [] },
    ],
    ['extra options', { dnsConfig: { options: [{ name: 'ndots', value: '2' }] } }, { options: ['ndots:2'] }],
  ])('DNS: %s', (_name, spec, expected) => {
    expect(sandbox(spec).dns).toMatchObject(expected);
  });

  it('DNS: ClusterFirst uses the host configuration if there is no cluster DNS', () => {
    expect(sandbox({}, []).dns).toEqual(hostDns);
    const searches = ['default.svc.cluster.local', 'svc.cluster.local', 'cluster.local', 'example.org'];
    expect(sandbox({}).dns?.searches).toEqual(searches);
  });

  it('DNS: applies the resolver limits, and reports that entries were omitted', () => {
    const context = { clusterDns: ['10.96.0.10'], clusterDomain: 'cluster.local', hostDns };
    const dnsOf = (nameservers: string[], searches: string[]) =>
      podDns(testPod({ dnsConfig: { nameservers, searches } }), context);
    const many = dnsOf(
      ['192.0.2.1', '192.0.2.2', '192.0.2.3'],
      Array.from({ length: 40 }, (_, i) => `d${i}.example`),
    );
    expect(many.config.servers).toEqual(['10.96.0.10', '192.0.2.1', '192.0.2.2']);
    expect(many.config.searches).toHaveLength(32);
    expect(many.omissions).toEqual([
      'Nameserver limits were exceeded, some nameservers have been omitted, the applied nameserver line is: 10.96.0.10 192.0.2.1 192.0.2.2',
      expect.stringMatching(/^Search Line limits were exceeded, .* is: default\.svc\.cluster\.local .* d27\.example$/),
    ]);
    const long = dnsOf(
      [],
      Array.from({ length: 20 }, (_, i) => `${i}.${'a'.repeat(200)}`),
    );
    expect(long.config.searches.join(' ').length).toBeLessThanOrEqual(2_048);
    expect(long.config.searches).toHaveLength(13);
    expect(dnsOf([], ['a'.repeat(254)]).config.searches).toHaveLength(4);
    expect(dnsOf(['192.0.2.1'], ['corp.example']).omissions).toEqual([]);
  });

  it('reads a resolv.conf', () => {
    const text = '# x\nnameserver 192.0.2.53\nsearch example.org\noptions timeout:1\n';
    expect(parseResolvConf(text)).toEqual(hostDns);
  });
});

function spec(container: Parameters<typeof testContainer>[1], pod: Partial<WantedPod['spec']> = {}, user?: number) {
  const image = { id: 'sha256:1', ...(user !== undefined && { user }) };
  const env = [{ name: 'A', value: '1' }];
  const context = {
    attempt: 2,
    streak: 1,
    kind: 'regular' as const,
    image,
    env,
    mounts: [],
    nodeMemoryBytes: 2 ** 30,
    seccompDir: '/seccomp',
    hasAppArmor: true,
  };
  const own = testContainer('app', container);
  return containerSpec(testPod({ containers: [own], ...pod }), own, context);
}

describe('containerSpec', () => {
  it("passes on the AppArmor profile, preferring the container's to the pod's, and the stop signal", () => {
    const podWide = { securityContext: { appArmorProfile: { type: 'RuntimeDefault' } } };
    expect(spec({}, podWide).security.appArmor).toEqual({ type: 'RuntimeDefault' });
    const own = { securityContext: { appArmorProfile: { type: 'Localhost', localhostProfile: 'strict' } } };
    expect(spec(own, podWide).security.appArmor).toEqual({ type: 'Localhost', name: 'strict' });
    expect(spec({}).security.appArmor).toBeUndefined();
    const given = spec({ lifecycle: { stopSignal: 'SIGRTMIN+3' } });
    const config = containerConfig(given, { hostNetwork: false, hostPid: false, hostIpc: false, sharePid: false });
    expect(config.stopSignal).toBe(Signal.SIGRTMINPLUS3);
    expect(config.linux?.securityContext?.apparmor).toBeUndefined();
  });

  it('with hostUsers false, uses the same ID mapping for the sandbox, processes and mounts', () => {
    const own = sandbox({ hostUsers: false }, [], 131_072);
    const ids = [{ hostId: 131_072, containerId: 0, length: 65_536 }];
    const usernsOptions = { mode: NamespaceMode.POD, uids: ids, gids: ids };
    expect(own.annotations).toEqual({ 'dev.trimast.sandbox.firstHostId': '131072' });
    expect(sandboxConfig(own).linux?.securityContext?.namespaceOptions).toMatchObject({ usernsOptions });
    const mount = { containerPath: '/v', hostPath: '/x', readOnly: false, propagation: 'private' as const };
    const config = containerConfig({ ...spec({}), mounts: [mount] }, own.namespaces);
    expect(config.linux?.securityContext?.namespaceOptions).toMatchObject({ usernsOptions });
    expect(config.mounts?.[0]).toMatchObject({ uidMappings: ids, gidMappings: ids });
    expect(containerConfig({ ...spec({}), mounts: [mount] }, sandbox({}).namespaces).mounts?.[0]?.uidMappings).toEqual(
      [],
    );
  });

  it('drops a pod annotation that tries to set the first host user ID of the sandbox', () => {
    const forged = testPod({}, { annotations: { 'dev.trimast.sandbox.firstHostId': '0', mine: '1' } });
    const context = { attempt: 0, logDirectory: '/logs', cgroupParent: '/c', runtimeHandler: '' };
    const spec = sandboxSpec(forged, { ...context, clusterDns: [], clusterDomain: 'cluster.local', hostDns });
    expect(spec.annotations).toEqual({ mine: '1' });
  });

  it('passes on the supplemental groups policy', () => {
    const pod = { securityContext: { supplementalGroupsPolicy: 'Strict' } };
    const policyOf = (given: ReturnType<typeof spec>) =>
      containerConfig(given, sandbox({}).namespaces).linux?.securityContext?.supplementalGroupsPolicy;
    expect(policyOf(spec({}, pod))).toBe(SupplementalGroupsPolicy.Strict);
    expect(policyOf(spec({}))).toBe(SupplementalGroupsPolicy.Merge);
  });

  it('expands references in command and arguments', () => {
    const result = spec({ command: ['echo', '$(A)', '$$(A)', '$(B)'], args: ['$(A)'] });
    expect(result).toMatchObject({ command: ['echo', '1', '$(A)', '$(B)'], args: ['1'], logPath: 'app/2.log' });
    expect(result.annotations).toMatchObject({ 'io.kubernetes.container.restartCount': '2' });
  });

  it('gives the security context of the container precedence over that of the pod', () => {
    const pod = { securityContext: { runAsUser: 1, runAsGroup: 2, fsGroup: 3, supplementalGroups: [4] } };
    const own = { runAsUser: 9, allowPrivilegeEscalation: false, capabilities: { add: ['NET_ADMIN'], drop: ['ALL'] } };
    expect(spec({ securityContext: own }, pod).security).toMatchObject({
      runAsUser: 9,
      runAsGroup: 2,
      supplementalGroups: [4, 3],
      noNewPrivileges: true,
      addCapabilities: ['NET_ADMIN'],
      dropCapabilities: ['ALL'],
    });
  });

  it('takes the seccomp profile from the container, then the pod, and honors procMount', () => {
    const pod = { securityContext: { seccompProfile: { type: 'Unconfined' } } };
    expect(spec({}).security).toMatchObject({ seccomp: { type: 'RuntimeDefault' }, unmaskedProc: false });
    expect(spec({}, pod).security.seccomp).toEqual({ type: 'Unconfined' });
    const own = { seccompProfile: { type: 'Localhost', localhostProfile: 'p/x.json' }, procMount: 'Unmasked' };
    expect(spec({ securityContext: own }, pod).security).toMatchObject({
      seccomp: { type: 'Localhost', path: '/seccomp/p/x.json' },
      unmaskedProc: true,
    });
  });

  it('masks paths that reveal the load of other pods, unless procMount is Unmasked', () => {
    const masked = (container: Parameters<typeof testContainer>[1]) =>
      containerConfig(spec(container), sandbox({}).namespaces).linux?.securityContext?.maskedPaths;
    expect(masked({})).toEqual(expect.arrayContaining(['/proc/interrupts', '/proc/kcore', '/sys/firmware']));
    for (const path of globSync('/sys/devices/system/cpu/cpu[0-9]*/thermal_throttle'))
      expect(masked({})).toContain(path);
    expect(masked({ securityContext: { procMount: 'Unmasked' } })).toEqual([]);
  });

  it('sets memory.oom.group only on cgroup v2', () => {
    const resources = containerConfig(spec({}), sandbox({}).namespaces).linux?.resources;
    const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
    expect(resources?.unified).toEqual(isUnified ? { 'memory.oom.group': '1' } : undefined);
  });

  it('rejects root when runAsNonRoot is set', () => {
    const securityContext = { runAsNonRoot: true };
    expect(() => spec({ securityContext })).toThrow('image will run as root');
    expect(() => spec({ securityContext: { ...securityContext, runAsUser: 0 } })).toThrow('breaks non-root policy');
    expect(spec({ securityContext }, {}, 1000).security.runAsUser).toBeUndefined();
  });
});

describe('containerResources', () => {
  const pod = (resources: object) => testPod({ containers: [testContainer('app', { resources })] });

  it('turns requests and limits into cgroup values', () => {
    const burstable = pod({ requests: { cpu: '250m', memory: '256Mi' }, limits: { cpu: '1500m', memory: '512Mi' } });
    expect(containerResources(burstable, burstable.spec.containers[0]!, 2 ** 30)).toEqual({
      cpuShares: 256,
      cpuQuotaUs: 150_000,
      cpuPeriodUs: 100_000,
      memoryLimitBytes: 512 * 1024 * 1024,
      oomScoreAdj: 750,
    });
  });
});

it.each([
  ['app', undefined, 'Always'],
  ['app:1', undefined, 'IfNotPresent'],
  ['app:1', 'Always', 'Always'],
  ['trimast.local/busybox', undefined, 'IfNotPresent'],
  ['trimast.local/busybox', 'Never', 'Never'],
])('pullPolicy of %s with %s is %s', (image, imagePullPolicy, expected) => {
  expect(pullPolicy(testContainer('app', { image, ...(imagePullPolicy !== undefined && { imagePullPolicy }) }))).toBe(
    expected,
  );
});
