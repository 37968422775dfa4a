import { expect, test } from 'vitest';
import { resources, type TypedObject } from '../api/types.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import { explainReach } from './explain-reach.ts';

test("explains whether a pod reaches a Service, names the policy that blocks it, and applies the caller's permissions", async () => {
  const { client, clientFor } = await createTestApi({ policy: true });
  const put = (resource: (typeof resources)[keyof typeof resources], object: TypedObject) =>
    client.create(resource, object);
  const pod = async (name: string, podIP: string) => {
    const spec = { nodeName: 'n1', containers: [{ name: 'c', image: 'i' }] };
    const metadata = { name, namespace: 'default', labels: { app: name } };
    const made = await put(resources.pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec } as TypedObject);
    const status = { phase: 'Running', podIP, podIPs: [{ ip: podIP }] };
    await client.update(resources.pods, { ...made, status } as TypedObject, 'status');
  };
  await pod('web', '10.1.0.5');
  await pod('client', '10.1.0.6');
  const metadata = { name: 'web', namespace: 'default' };
  const spec = { clusterIP: 'None', selector: { app: 'web' }, ports: [{ port: 80 }] };
  await put(resources.services, { apiVersion: 'v1', kind: 'Service', metadata, spec } as TypedObject);
  const targetRef = { kind: 'Pod', name: 'web', namespace: 'default' };
  await put(resources.endpointSlices, {
    ...{ apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4', ports: [{ port: 80 }] },
    metadata: { name: 'web-1', namespace: 'default', labels: { 'kubernetes.io/service-name': 'web' } },
    endpoints: [{ addresses: ['10.1.0.5'], conditions: { ready: true }, targetRef }],
  } as TypedObject);
  const ask = (from?: string) => explainReach(client, { namespace: 'default', service: 'web', from });
  expect((await ask('client')).reaches).toBe(true);
  await put(resources.networkPolicies, {
    ...{
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'closed', namespace: 'default' },
    },
    spec: { podSelector: {}, policyTypes: ['Ingress'] },
  } as TypedObject);
  const refused = await ask('default/client');
  expect(refused.reaches).toBe(false);
  expect(refused.lines.join('\n')).toContain('DROPPED on node n1: selected by default/closed');
  await expect(ask('gone')).rejects.toThrow('"gone" not found');
  const visitor = clientFor({ name: 'visitor', groups: [] });
  await expect(explainReach(visitor, { namespace: 'default', service: 'web' })).rejects.toThrow('cannot get');
});
