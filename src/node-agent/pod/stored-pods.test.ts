/** Tests with pods that the API rejects or warns about, but that an earlier release may have stored. */
import { expect, test } from 'vitest';
import type { Container, PodSpec } from '../../api/generated/types/core-v1.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { hostsFile } from '../volumes/hosts-file.ts';
import { volumePayload } from '../volumes/payload.ts';
import { containerSpec } from './container-spec.ts';
import { podDns } from './pod-dns.ts';
import { podHostname } from './sandbox-spec.ts';
import { ignoredFields } from './unsafe-fields.ts';

function specOf(more: Partial<Container>, spec: Partial<PodSpec> = {}) {
  const container = testContainer('app', more);
  return containerSpec(testPod({ containers: [container], ...spec }), container, {
    attempt: 0,
    streak: 0,
    kind: 'regular',
    image: { id: 'sha256:1' },
    env: [],
    mounts: [],
    nodeMemoryBytes: 2 ** 30,
    seccompDir: '/seccomp',
    hasAppArmor: true,
  });
}

test('a seccomp profile outside the profile directory is refused', () => {
  const securityContext = { seccompProfile: { type: 'Localhost', localhostProfile: '../pods/open.json' } };
  expect(() => specOf({ securityContext })).toThrow('seccomp profile "../pods/open.json"');
  expect(() => specOf({}, { securityContext })).toThrow('seccomp profile');
});

test('an AppArmor profile name with a line break is refused', () => {
  const securityContext = { appArmorProfile: { type: 'Localhost', localhostProfile: 'a\nb' } };
  expect(() => specOf({ securityContext })).toThrow('AppArmor profile "a\\nb"');
});

test('Bidirectional propagation is reported as ignored for an unprivileged container', () => {
  const volumeMounts = [{ name: 'v', mountPath: '/v', mountPropagation: 'Bidirectional' }];
  const messages = (more: Partial<Container>) =>
    ignoredFields(testPod({ initContainers: [testContainer('init', { volumeMounts, ...more })] }));
  expect(messages({})).toEqual([expect.stringContaining('HostToContainer')]);
  expect(messages({ securityContext: { privileged: true } })).toEqual([]);
  expect(specOf({ volumeMounts }).security.privileged).toBe(false);
});

test('a projected file gets no setuid or setgid bit', () => {
  const items = [{ path: 'name', mode: 0o6755, fieldRef: { fieldPath: 'metadata.name' } }];
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  const context = { pod: testPod(), podIps: [], hostIp: '192.0.2.1', nodeName: 'n', allocatable };
  const objects = { configMap: () => undefined, secret: () => undefined };
  for (const source of [{ downwardAPI: { items } }, { projected: { sources: [{ downwardAPI: { items } }] } }])
    expect(volumePayload({ name: 'v', ...source }, context, objects)?.get('name')?.mode).toBe(0o755);
});

test('a host alias or hostname with a line break cannot add a line to the hosts file', () => {
  const hostAliases = [{ ip: '192.0.2.1', hostnames: ['good', 'a\n192.0.2.66 bad'] }];
  const pod = testPod({ hostAliases, hostnameOverride: 'a\n192.0.2.66 bad' });
  const text = hostsFile(pod, ['10.0.0.1'], 'cluster.local');
  expect(text).toContain('192.0.2.1\tgood\n');
  expect(text).not.toContain('192.0.2.66');
  expect(podHostname(pod)).toBe('web');
});

test('a search domain or option with a line break cannot add a line to resolv.conf', () => {
  const bad = 'a\nnameserver 192.0.2.66';
  const dnsConfig = { searches: ['good', bad], options: [{ name: 'ndots', value: bad }, { name: 'edns0' }] };
  const hostDns = { servers: [], searches: [], options: [] };
  const { config, omissions } = podDns(testPod({ dnsConfig }), { clusterDns: [], clusterDomain: 'c', hostDns });
  expect(config).toEqual({ servers: [], searches: ['good'], options: ['edns0'] });
  expect(omissions).toHaveLength(2);
});

test('a setuid bit in defaultMode is reported as ignored', () => {
  const volumes = [{ name: 'v', downwardAPI: { defaultMode: 0o4755 } }];
  expect(ignoredFields(testPod({ volumes }))).toEqual([expect.stringContaining('downwardAPI.defaultMode')]);
});

test('a host alias, search domain or option that ends in a line break, as in a YAML block, is still applied', () => {
  const pod = testPod({
    hostAliases: [{ ip: '192.0.2.1', hostnames: ['db\n', 'cache'] }],
    dnsConfig: { searches: ['example.org\n'], options: [{ name: 'ndots', value: '2\n' }] },
  });
  expect(hostsFile(pod, ['10.0.0.1'], 'cluster.local')).toContain('192.0.2.1\tdb\tcache\n');
  const hostDns = { servers: [], searches: [], options: [] };
  expect(podDns(pod, { clusterDns: [], clusterDomain: 'c', hostDns })).toEqual({
    config: { servers: [], searches: ['example.org'], options: ['ndots:2'] },
    omissions: [],
  });
  expect(ignoredFields(pod)).toEqual([]);
});
