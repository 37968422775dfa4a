/** Tests the controller on the fake API: claims and their owners, and convergence under random faults. */
import { expect, it } from 'vitest';
import type { StatefulSet, StatefulSetSpec } from '../../api/generated/types/apps-v1.ts';
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { storm } from '../testing/storm.ts';
import { statefulSetController } from './controller.ts';

const key = { namespace: 'default', name: 'db' };

const create =
  (spec: Partial<StatefulSetSpec> = {}) =>
  (client: FakeApiClient) =>
    client.create<StatefulSet>(resources.statefulSets, {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { ...key },
      spec: {
        replicas: 3,
        serviceName: 'db',
        selector: { matchLabels: { app: 'db' } },
        template: { metadata: { labels: { app: 'db' } }, spec: { containers: [{ name: 'c', image: 'v1' }] } },
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'] } }],
        ...spec,
      },
    });
const patch = (spec: object) => (client: FakeApiClient) => client.patch(resources.statefulSets, key, 'merge', { spec });
const image = (value: string) => patch({ template: { spec: { containers: [{ name: 'c', image: value }] } } });
const isSettled = (client: FakeApiClient) => {
  const { status, metadata, spec } = client.find<StatefulSet>(resources.statefulSets, key)!;
  const { observedGeneration, currentRevision, updateRevision, availableReplicas, replicas } = status ?? {};
  return (
    observedGeneration === metadata?.generation &&
    currentRevision === updateRevision &&
    availableReplicas === spec?.replicas &&
    replicas === spec?.replicas &&
    client.all(resources.pods).length === spec?.replicas
  );
};

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'ends with the desired pods of the latest template under random faults (seed %i)',
  async (seed) => {
    const client = await storm({
      seed,
      controller: statefulSetController,
      acts: [
        create({ podManagementPolicy: seed % 2 === 0 ? 'Parallel' : 'OrderedReady' }),
        patch({ replicas: 5 }),
        image('v2'),
        patch({ replicas: 2 }),
        image('v3'),
      ],
      isSettled,
    });
    const pods = client.all<Pod>(resources.pods);
    expect(pods.map(({ metadata, spec }) => `${metadata?.name} ${spec?.containers[0]?.image}`).sort()).toEqual([
      'db-0 v3',
      'db-1 v3',
    ]);
    expect(pods[0]?.spec).toMatchObject({ hostname: pods[0]?.metadata?.name, subdomain: 'db' });
    expect(
      client
        .all<PersistentVolumeClaim>(resources.persistentVolumeClaims)
        .map(({ metadata }) => metadata?.ownerReferences),
    ).not.toContainEqual(expect.arrayContaining([expect.anything()]));
  },
);

it('with the Delete policies, makes the StatefulSet own its claims, and a scaled-down pod own its claim', async () => {
  const persistentVolumeClaimRetentionPolicy = { whenDeleted: 'Delete', whenScaled: 'Delete' };
  const owners = (client: FakeApiClient) =>
    client
      .all<PersistentVolumeClaim>(resources.persistentVolumeClaims)
      .map(({ metadata }) => `${metadata?.name} ${metadata?.ownerReferences?.map(({ kind }) => kind)}`)
      .sort();
  const client = await storm({
    seed: 1,
    eventsPerAct: 0,
    controller: statefulSetController,
    acts: [create({ replicas: 2, persistentVolumeClaimRetentionPolicy, podManagementPolicy: 'Parallel' })],
    isSettled,
  });
  expect(owners(client)).toEqual(['data-db-0 StatefulSet', 'data-db-1 StatefulSet']);
  await storm({
    seed: 1,
    client,
    eventsPerAct: 0,
    controller: statefulSetController,
    acts: [patch({ replicas: 1 })],
    isSettled,
  });
  expect(owners(client)).toEqual(['data-db-0 StatefulSet', 'data-db-1 Pod']);
});
