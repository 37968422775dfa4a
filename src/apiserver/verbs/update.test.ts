import { expect, it } from 'vitest';
import type { Service } from '../../api/generated/types/core-v1.ts';
import type { ClusterRole } from '../../api/generated/types/rbac-v1.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { objectKey } from '../keys.ts';
import { createTestApi } from '../testing/test-api.ts';

const roles = { group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterroles' };

it.each([{}, { rules: [] }, { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: 'b' } }] } }])(
  'updating a role with its unchanged contents changes nothing: %j',
  async (more) => {
    const { client } = await createTestApi();
    await client.create<ClusterRole>(roles, {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'x' },
      ...more,
    });
    const read = await client.get<ClusterRole>(roles, { name: 'x' });
    expect(await client.update(roles, structuredClone(read))).toEqual(read);
  },
);

it('a load balancer address defaults to ipMode VIP', async () => {
  const { client } = await createTestApi();
  const key = { name: 'web', namespace: 'default' };
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }] };
  await client.create<Service>(resources.services, { apiVersion: 'v1', kind: 'Service', metadata: key, spec });
  const ingress = [{ ip: '192.0.2.1' }, { ip: '192.0.2.2', ipMode: 'Proxy' }, { hostname: 'a.example' }];
  const status = { loadBalancer: { ingress } };
  const { status: written } = await client.patch<Service>(resources.services, key, 'merge', { status }, 'status');
  expect(written?.loadBalancer?.ingress).toEqual([{ ip: '192.0.2.1', ipMode: 'VIP' }, ...ingress.slice(1)]);
});

const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const template = {
  metadata: { labels: { app: 'a' } },
  spec: {
    containers: [{ name: 'a', image: 'a:1' }],
    volumes: [{ name: 'scratch', ephemeral: { volumeClaimTemplate: { spec: claim } } }],
  },
};
const runOnce = { ...template, spec: { ...template.spec, restartPolicy: 'Never' } };

it.each([
  ['Pod', resources.pods, template.spec],
  ['Job', resources.jobs, { template: runOnce }],
  ['Deployment', resources.deployments, { selector: { matchLabels: { app: 'a' } }, template }],
] as const)(
  'a %s stored before a default existed can be labelled without counting as a spec change',
  async (kind, resource, spec) => {
    const { client, store } = await createTestApi();
    const apiVersion = resource.group ? `${resource.group}/${resource.version}` : resource.version;
    const metadata = { name: 'x', namespace: 'default' };
    const created = await client.create<KubernetesObject>(resource, { apiVersion, kind, metadata, spec });
    const key = objectKey(resource, 'default', 'x');
    const text = Buffer.from(store.get(key)!.value).toString();
    const value = Buffer.from(text.replace(',"volumeMode":"Filesystem"', ''));
    expect(value.length).toBeLessThan(text.length);
    await store.transact({ compare: [], success: [{ type: 'put', key, value }] });

    const patch = { metadata: { labels: { a: 'b' } } };
    const labelled = await client.patch<KubernetesObject>(resource, metadata, 'merge', patch);
    expect(labelled.metadata?.labels).toMatchObject({ a: 'b' });
    expect(labelled.metadata?.generation).toBe(created.metadata?.generation);
    expect(labelled.spec).toEqual(created.spec);
  },
);

it('an invalid object that an earlier version accepted can be labelled and scaled, but cannot gain new errors', async () => {
  const { client, store } = await createTestApi();
  const volumes = [{ name: 'v', csi: { driver: 'disks.example.com' } }];
  const spec = {
    selector: { matchLabels: { app: 'a' } },
    template: { ...template, spec: { ...template.spec, volumes } },
  };
  const metadata = { name: 'x', namespace: 'default' };
  const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec };
  await client.create<KubernetesObject>(resources.deployments, deployment);
  const key = objectKey(resources.deployments, 'default', 'x');
  const text = Buffer.from(store.get(key)!.value).toString();
  const value = Buffer.from(text.replace('"driver":"disks.example.com"', ''));
  expect(value.length).toBeLessThan(text.length);
  await store.transact({ compare: [], success: [{ type: 'put', key, value }] });

  const change = (patch: object, subresource?: string) =>
    client.patch<KubernetesObject>(resources.deployments, metadata, 'merge', patch, subresource);
  expect((await change({ metadata: { labels: { a: 'b' } } })).metadata?.labels).toEqual({ a: 'b' });
  expect((await change({ spec: { replicas: 3 } })).spec).toMatchObject({ replicas: 3 });
  await change({ status: { observedGeneration: 1 } }, 'status');
  const worse = {
    spec: {
      template: {
        spec: {
          volumes: [
            { name: 'v', csi: {} },
            { name: 'w', csi: {} },
          ],
        },
      },
    },
  };
  await expect(change(worse)).rejects.toThrow('spec.template.spec.volumes[1].csi.driver');
});
