/**
 * Makes a controller block, throw or exhaust memory on real masters. Only the object that caused the fault may be
 * affected.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Event } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const namespace = 'default';
const patienceMs = 120_000;
const faults = [
  { fault: 'block', says: 'blocked the API', restarts: 1 },
  { fault: 'allocate', says: 'MiB without yielding', restarts: 1 },
  { fault: 'throw', says: 'kept failing with TypeError: planted bug', restarts: 0 },
  { fault: 'uncaught', says: 'crashed a master with TypeError', restarts: 1 },
  { fault: 'unhandled', says: 'crashed a master with TypeError', restarts: 1 },
  { fault: 'microtasks', says: 'blocked the API', restarts: 1 },
];

function statefulSet(name: string, fault: string) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'busybox' }] } };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { namespace, name, annotations: { 'example.com/fault': fault } },
    spec: { selector: { matchLabels: labels }, template },
  };
}

describe.each([3, 1])('%i masters', { timeout: 300_000 }, (masters) => {
  const names = Array.from({ length: masters }, (_, index) => `master-${index + 1}`);
  let cluster: Cluster;
  let client: HttpClient;
  const logged = (text: string) =>
    names.reduce(
      (sum, name) => sum + readFileSync(join(cluster.dir, 'logs', `${name}.log`), 'utf8').split(text).length - 1,
      0,
    );
  const restartCount = () => logged('quarantining the object and restarting');
  const podOf = (name: string) =>
    waitFor(`a pod of ${name}`, () => client.get(resources.pods, { namespace, name: `${name}-0` }), patienceMs);

  beforeAll(async () => {
    const preload = join(import.meta.dirname, '../support/controller-faults.ts');
    vi.stubEnv('NODE_OPTIONS', `--max-old-space-size=512 --import=${preload}`);
    cluster = new Cluster();
    await cluster.up('--masters', String(masters), '--workers', '0');
    client = new HttpClient(loadKubeconfig(cluster.kubeconfig), { timeoutMs: 10_000 });
  }, 300_000);
  afterAll(async () => {
    vi.unstubAllEnvs();
    client?.transport.close();
    await cluster.destroy();
  });

  test.each(masters > 1 ? faults : faults.slice(0, 2))(
    '$fault: the object is quarantined and other objects are still reconciled',
    async ({ fault, says, restarts }) => {
      const before = restartCount();
      await client.create(resources.statefulSets, statefulSet(fault, fault));
      const fieldSelector = `reason=Quarantined,involvedObject.name=${fault}`;
      const find = async () => (await client.list<Event>(resources.events, { namespace, fieldSelector })).items[0];
      expect((await waitFor('the event', find, patienceMs)).message).toContain(says);
      await waitFor('all masters', async () => logged('"master started"') === masters + restartCount(), patienceMs);
      await client.create(resources.statefulSets, statefulSet(`after-${fault}`, ''));
      await podOf(`after-${fault}`);
      expect(restartCount() - before).toBe(restarts);
    },
  );

  test('changing the spec releases an object from quarantine, and a quarantined object can be deleted', async () => {
    const before = restartCount();
    const patch = { metadata: { annotations: null }, spec: { replicas: 2 } };
    await client.patch(resources.statefulSets, { namespace, name: 'block' }, 'merge', patch);
    await podOf('block');
    await cluster.kubectl('delete statefulsets --all --cascade=foreground --timeout=120s');
    const records = () => client.list(resources.configMaps, { labelSelector: 'trimast.io/quarantine' });
    await waitFor('no records', async () => (await records()).items.length === 0, patienceMs);
    expect(restartCount()).toBe(before);
  });
});
