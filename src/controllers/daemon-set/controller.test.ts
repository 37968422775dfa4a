/** Tests the controller on the fake API: revision history, rollbacks, and convergence under random faults. */
import { expect, it } from 'vitest';
import type { ControllerRevision, DaemonSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { seedNodes, storm } from '../testing/storm.ts';
import { daemonSetController } from './controller.ts';

const key = { namespace: 'default', name: 'ds' };
const annotations = { 'deprecated.daemonset.template.generation': '1' };

const create =
  (rollingUpdate: object, annotations = {}) =>
  (client: FakeApiClient) => {
    seedNodes(client, 4);
    return client.create<DaemonSet>(resources.daemonSets, {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { ...key, annotations },
      spec: {
        selector: { matchLabels: { app: 'ds' } },
        template: { metadata: { labels: { app: 'ds' } }, spec: { containers: [{ name: 'c', image: 'v1' }] } },
        updateStrategy: { type: 'RollingUpdate', rollingUpdate },
        revisionHistoryLimit: 1,
      },
    });
  };
const image = (value: string) => (client: FakeApiClient) =>
  client.patch(resources.daemonSets, key, 'merge', {
    spec: { template: { spec: { containers: [{ name: 'c', image: value }] } } },
  });
const isRolledOut = (client: FakeApiClient) => {
  const { status, metadata } = client.find<DaemonSet>(resources.daemonSets, key)!;
  return (
    status?.observedGeneration === metadata?.generation &&
    status?.updatedNumberScheduled === 4 &&
    status.numberAvailable === 4 &&
    client.all(resources.pods).length === 4 &&
    client.all(resources.controllerRevisions).length === 2
  );
};

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'ends with one pod of the latest template per node under random faults (seed %i)',
  async (seed) => {
    const rollingUpdate = seed % 2 === 0 ? { maxUnavailable: 0, maxSurge: 1 } : { maxUnavailable: 2, maxSurge: 0 };
    const client = await storm({
      seed,
      controller: daemonSetController,
      acts: [create(rollingUpdate), image('v2'), image('v3'), image('v2')],
      isSettled: isRolledOut,
    });
    const pods = client.all<Pod>(resources.pods);
    expect(pods.map(({ spec }) => `${spec?.nodeName} ${spec?.containers[0]?.image}`).sort()).toEqual(
      ['n0', 'n1', 'n2', 'n3'].map((node) => `${node} v2`),
    );
    // The rollback made the revision of v2 the newest.
    const [newest] = client
      .all<ControllerRevision>(resources.controllerRevisions)
      .sort((a, b) => b.revision - a.revision);
    expect(JSON.stringify(newest?.data)).toContain('"v2"');
  },
);

it.each([
  ['v1', 4],
  ['v2', 0],
])('a new DaemonSet with the image %s keeps %d of the adopted pods of its predecessor', async (wanted, kept) => {
  const client = await storm({
    seed: 1,
    controller: daemonSetController,
    eventsPerAct: 0,
    acts: [create({ maxUnavailable: 4 }, annotations)],
    isSettled: (one) => one.find<DaemonSet>(resources.daemonSets, key)?.status?.numberAvailable === 4,
  });
  const orphans = client.all<Pod>(resources.pods).map(({ metadata }) => metadata!.name!);
  for (const resource of [resources.pods, resources.controllerRevisions])
    for (const { metadata } of client.all(resource))
      await client.patch(resource, { ...key, name: metadata!.name! }, 'merge', { metadata: { ownerReferences: null } });
  const { spec } = client.find<DaemonSet>(resources.daemonSets, key)!;
  await client.delete(resources.daemonSets, key);
  // Both DaemonSets have the template generation 1.
  const template = { ...spec!.template, spec: { containers: [{ name: 'c', image: wanted }] } };
  const successor = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { ...key, annotations },
    spec: { ...spec, template },
  };
  await storm({
    seed: 1,
    client,
    controller: daemonSetController,
    eventsPerAct: 0,
    acts: [() => client.create(resources.daemonSets, successor)],
    isSettled: () => {
      const { status } = client.find<DaemonSet>(resources.daemonSets, key)!;
      return status?.updatedNumberScheduled === 4 && status.numberAvailable === 4;
    },
  });
  const pods = client.all<Pod>(resources.pods);
  expect(pods.map((pod) => pod.spec?.containers[0]?.image)).toEqual(Array(4).fill(wanted));
  expect(pods.filter(({ metadata }) => orphans.includes(metadata!.name!))).toHaveLength(kept);
});
