import { expect, test } from 'vitest';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { hostsAnnotation } from '../../api/image-registry/hosts.ts';
import { registryHosts } from './master-apis.ts';

const slice = (published?: string): EndpointSlice => ({
  metadata: published === undefined ? {} : { annotations: { [hostsAnnotation]: published } },
  addressType: 'IPv4',
  endpoints: [{ addresses: ['10.0.0.2'] }],
  ports: [{ port: 6443 }],
});

test("combines the masters' addresses, the hosts recorded at join time and the published hosts, without duplicates", () => {
  const hosts = registryHosts(['10.0.0.1:6443'], slice('10.0.0.9:6443,api.example:6443,10.0.0.2:6443'));
  expect(hosts).toEqual(['10.0.0.2:6443', '10.0.0.1:6443', '10.0.0.9:6443', 'api.example:6443']);
});

test("uses only the masters' addresses or the recorded hosts if no hosts are published", () => {
  expect(registryHosts(undefined, slice())).toEqual(['10.0.0.2:6443']);
  expect(registryHosts(['10.0.0.1:6443'], undefined)).toEqual(['10.0.0.1:6443']);
});

test('ignores a published entry that is not HOST:PORT', () => {
  expect(registryHosts([], slice('../x:1,docker.io,,_default'))).toEqual(['10.0.0.2:6443']);
});
