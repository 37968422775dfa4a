import { expect, test } from 'vitest';
import type { Pod, ServiceAccount } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { createTestApi, pod, serviceAccount } from '../testing/test-api.ts';

const folder = '/var/run/secrets/kubernetes.io/serviceaccount';

async function api(account: Partial<ServiceAccount> = {}) {
  const { client } = await createTestApi();
  await client.create(resources.serviceAccounts, { ...serviceAccount('robot'), ...account } as never);
  const create = (spec: Partial<Pod['spec']> = {}) => {
    const plain = pod('p') as Pod;
    return client.create(resources.pods, { ...plain, spec: { ...plain.spec, ...spec } } as never) as Promise<Pod>;
  };
  return { client, create };
}

test('a pod without an account runs as "default", with a token, the CA and its namespace mounted in every container', async () => {
  const { create } = await api();
  const { spec } = await create({ initContainers: [{ name: 'i', image: 'x' }] });
  expect(spec).toMatchObject({ serviceAccountName: 'default', serviceAccount: 'default' });
  const [volume] = spec!.volumes!;
  expect(volume!.name).toMatch(/^kube-api-access-[a-z0-9]{5}$/);
  expect(volume!.projected!.sources!.map((source) => Object.keys(source)[0])).toEqual([
    'serviceAccountToken',
    'configMap',
    'downwardAPI',
  ]);
  for (const container of [...spec!.containers, ...spec!.initContainers!]) {
    expect(container.volumeMounts).toEqual([{ name: volume!.name, mountPath: folder, readOnly: true }]);
  }
});

test('a container that has its own mount at the token path gets no token volume', async () => {
  const { create } = await api();
  const { spec } = await create({
    volumes: [{ name: 'own', emptyDir: {} }],
    containers: [{ name: 'main', image: 'x', volumeMounts: [{ name: 'own', mountPath: folder }] }],
  });
  expect(spec!.volumes).toHaveLength(1);
});

test('automountServiceAccountToken: false on the account disables the token, unless the pod sets it to true', async () => {
  const { create } = await api({ automountServiceAccountToken: false });
  expect((await create({ serviceAccountName: 'robot' })).spec!.volumes).toBeUndefined();
  const other = await api({ automountServiceAccountToken: false });
  const wanted = await other.create({ serviceAccountName: 'robot', automountServiceAccountToken: true });
  expect(wanted.spec!.volumes).toHaveLength(1);
});

test('a pod without pull secrets inherits those of its account', async () => {
  const { create } = await api({ imagePullSecrets: [{ name: 'registry' }] });
  expect((await create({ serviceAccountName: 'robot' })).spec!.imagePullSecrets).toEqual([{ name: 'registry' }]);
});

test('a pod that names a missing service account is rejected', async () => {
  const { create } = await api();
  await expect(create({ serviceAccountName: 'nobody' })).rejects.toThrow(
    'pods "p" is forbidden: error looking up service account default/nobody: serviceaccount "nobody" not found',
  );
});

test('an account that enforces mountable secrets admits only pods that use the Secrets it lists', async () => {
  const annotations = { 'kubernetes.io/enforce-mountable-secrets': 'true' };
  const { client, create } = await api({
    metadata: { name: 'robot', namespace: 'default', annotations },
    secrets: [{ name: 'listed' }],
  });
  const container = (name: string) => ({ name: 'c', image: 'x', envFrom: [{ secretRef: { name } }] });
  const refused: Partial<Pod['spec']>[] = [
    { volumes: [{ name: 'v', secret: { secretName: 'other' } }] },
    { initContainers: [container('other')] },
    { imagePullSecrets: [{ name: 'listed' }] },
  ];
  for (const spec of refused)
    await expect(create({ ...spec, serviceAccountName: 'robot' })).rejects.toThrow('service account robot does not');
  const made = await create({ serviceAccountName: 'robot', containers: [container('listed')] });
  const ephemeralContainers = [{ ...container('other'), name: 'debug' }];
  const debugged = { ...made, spec: { ...made.spec, ephemeralContainers } };
  await expect(client.update(resources.pods, debugged as never, 'ephemeralcontainers' as never)).rejects.toThrow(
    'secret "other"',
  );
});
