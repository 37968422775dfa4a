/**
 * Tests reconciling the registry's disks with its records, and pruning. A real restore is in
 * e2e/node/registry-recovery.full.e2e.ts.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Node } from '../api/generated/types/core-v1.ts';
import type { RegistryReport } from '../api/image-registry/reports.ts';
import { registryResources } from '../api/image-registry/types.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { readNodeData } from '../client/node-data.ts';
import { ManualClock, systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { RegistryError, Upkeep } from '../registry/index.ts';
import type { Registry } from './parts/registry.ts';
import { startTestRegistry } from './testing/registry.ts';
import { digestOf, imageTools, type TestRegistry } from './testing/registry-images.ts';

let cluster: TestRegistry;
let registry: Registry;
const { must, pushBlob, pushManifest, pushImage, filesOf, age, maintain } = imageTools(() => cluster);

beforeAll(async () => {
  cluster = await startTestRegistry(2);
  registry = cluster.registry;
});
afterAll(() => cluster.stop());

/** Runs the registry's upkeep once, including a disk audit, as a new leader does. */
async function lead(store: ConstructorParameters<typeof Upkeep>[0]['store'] = registry.store): Promise<void> {
  const { nodes, pods, holdings } = registry;
  const more = { clock: systemClock, logger: silentLogger, signal: AbortSignal.abort() };
  age();
  await new Upkeep({ client: cluster.client, store, nodes, pods, blobs: holdings.blobs, ...more }).pass();
}

const kinds = [registryResources.images, registryResources.tags, registryResources.blobs];

/** Returns a function that restores the registry's objects to their current state, in a new epoch. */
async function backUp(): Promise<() => Promise<void>> {
  const saved = await Promise.all(kinds.map((kind) => cluster.client.list(kind)));
  return async () => {
    for (const [index, kind] of kinds.entries()) {
      for (const { metadata } of (await cluster.client.list(kind)).items)
        await cluster.client.delete(kind, { namespace: metadata?.namespace, name: metadata?.name ?? '' });
      for (const object of saved[index]!.items) {
        const { name, namespace, labels } = object.metadata ?? {};
        await cluster.client.create(kind, { ...object, metadata: { name, namespace, labels } });
      }
    }
    registry = await cluster.nextEpoch();
    await lead();
  };
}

const check = async () => (await must('GET', '/v2/_trimast/check')).body as RegistryReport;
const statusOf = async (path: string) => (await cluster.call('GET', `/v2/${path}`)).status;
const tagged = async (repository: string, tag: string) =>
  (await must('HEAD', `/v2/${repository}/manifests/${tag}`)).headers['docker-content-digest'];
const nothing = { unreadNodes: [], incompleteImages: [], adoptableImages: [], unrecordedLayers: [] };

describe('after a restore', () => {
  test('an image pushed after the backup stays on disk, including a layer shared with a deleted image, and is adopted', async () => {
    const old = await pushImage('team/old', '1', 'old config', 'base');
    const restore = await backUp();
    const platform = await pushImage('team/new', undefined, 'new config', 'base', 'top');
    const index = await pushManifest('team/new', '1', { manifests: [{ digest: platform }] });
    await lead();
    await restore();
    await must('DELETE', `/v2/team/old/manifests/${old}`);
    // Clears the hold that the first push placed on the restored blob record, which would otherwise protect the layer.
    await registry.holdings.catalog.changeBlob('team', digestOf('base'), (spec) => ({ ...spec!, holds: [] }));
    await lead();
    expect(['old config', 'new config', 'base', 'top'].map((one) => filesOf(one).length)).toEqual([0, 2, 2, 2]);
    const report = await check();
    expect(report.adoptableImages.map(({ image }) => image).sort()).toEqual(
      [platform, index].map((one) => `team/new@${one}`).sort(),
    );
    expect(report.unrecordedLayers.map(({ hasImage }) => hasImage)).toEqual([true, true, true]);
    expect(await maintain('adopt?dryRun=true')).toMatchObject([{ result: 'adopted' }, { result: 'adopted' }]);
    expect(await statusOf('team/new/manifests/1')).toBe(404);
    await maintain('adopt');
    expect(await tagged('team/new', '1')).toBe(index);
    expect((await must('GET', `/v2/team/new/blobs/${digestOf('top')}`)).text).toBe('top');
    await lead();
    await must('DELETE', `/v2/team/new/manifests/${index}`);
    await lead();
    expect(filesOf('top')).toEqual([]);
    expect(await check()).toEqual(nothing);
  });

  test('adopting an image moves a tag that points to another image only on request', async () => {
    const first = await pushImage('team/moved', 'latest', 'first');
    const restore = await backUp();
    const second = await pushImage('team/moved', 'latest', 'second');
    await lead();
    await restore();
    expect(await maintain('adopt')).toMatchObject([{ result: 'failed', detail: expect.stringContaining('--tags') }]);
    expect(await maintain('adopt?tags=keep&dryRun=true')).toMatchObject([{ detail: 'untagged' }]);
    expect(await maintain('adopt?tags=move&namespace=other')).toEqual([]);
    expect(await tagged('team/moved', 'latest')).toBe(first);
    await maintain('adopt?tags=move');
    expect(await tagged('team/moved', 'latest')).toBe(second);
  });

  test('a layer without a manifest is kept, and can be adopted into an artifact', async () => {
    const restore = await backUp();
    const { digest } = await pushBlob('team/loose', 'loose');
    await restore();
    expect((await check()).unrecordedLayers).toEqual([
      { digest, sizeBytes: 5, nodes: ['node-1', 'node-2'], hasImage: false },
    ]);
    const { items } = await cluster.client.list<Node>(resources.nodes);
    expect((await readNodeData(cluster.client, items)).get('node-2')).toContain(
      "unrecorded image layers of the cluster's registry (1)",
    );
    await maintain('adopt?layers=found/layers:1');
    expect(JSON.parse((await must('GET', '/v2/found/layers/manifests/1')).text).layers).toMatchObject([{ digest }]);
    expect((await must('GET', `/v2/found/layers/blobs/${digest}`)).text).toBe('loose');
    expect(await check()).toEqual(nothing);
  });

  test('unrecorded data is discarded on request', async () => {
    const restore = await backUp();
    await pushImage('team/unwanted', '1', 'unwanted');
    await lead();
    await restore();
    expect(await maintain('discard?dryRun=true')).toHaveLength(2);
    expect(filesOf('unwanted')).toHaveLength(2);
    await maintain('discard');
    expect(filesOf('unwanted')).toEqual([]);
    expect(await check()).toEqual(nothing);
  });
});

test('a layer whose record was deleted is kept while an image references it, and can be adopted', async () => {
  await pushImage('team/unrecorded', '1', 'unrecorded');
  const { catalog } = registry.holdings;
  await catalog.removeBlob((await catalog.blob('team', digestOf('unrecorded')))!);
  await lead();
  expect(await maintain('discard')).toMatchObject([{ result: 'kept' }]);
  await maintain('adopt');
  expect(await statusOf(`team/unrecorded/blobs/${digestOf('unrecorded')}`)).toBe(200);
});

test('an image whose layer files are lost is reported until it is pushed again', async () => {
  const image = `team/gone@${await pushImage('team/gone', '1', 'gone')}`;
  for (const file of filesOf('gone')) rmSync(file);
  expect((await check()).incompleteImages).toMatchObject([{ image, missingLayers: [{ digest: digestOf('gone') }] }]);
  await lead();
  await lead();
  expect((await cluster.call('GET', `/v2/team/gone/blobs/${digestOf('gone')}`)).text).toContain('no node has a copy');
  const events = async () => JSON.stringify((await cluster.client.list(resources.events, { namespace: 'team' })).items);
  await expect.poll(events).toContain(`of ${image}: bring back the disk`);
  await pushImage('team/gone', '1', 'gone');
  expect(await check()).toEqual(nothing);
});

test('a blob that cannot be copied does not block the disk audit', async () => {
  await pushImage('team/stale', '1', 'stale');
  await registry.holdings.catalog.changeBlob('team', digestOf('stale'), (spec) => ({ ...spec!, nodes: ['node-1'] }));
  for (const file of filesOf('stale')) rmSync(file);
  await lead();
  expect((await registry.holdings.catalog.blob('team', digestOf('stale')))?.spec.nodes).toEqual([]);
  await pushImage('team/stale', '1', 'stale');
});

test('files that were put back without their checksums are served', async () => {
  await pushImage('team/sums', '1', 'sums');
  const [first, second] = filesOf('sums');
  rmSync(`${first}.sums`);
  writeFileSync(`${second}.sums`, 'rubbish');
  expect((await must('GET', `/v2/team/sums/blobs/${digestOf('sums')}`)).text).toBe('sums');
  expect(filesOf('sums')).toHaveLength(2);
});

test('unrecorded data is not deleted from a node whose agent runs an earlier version', async () => {
  const digest = await pushImage('team/earlier', '1', 'earlier');
  await must('DELETE', `/v2/team/earlier/manifests/${digest}`);
  const { store } = registry;
  const unsupported = () => Promise.reject(new RegistryError('UNSUPPORTED', 'no such route'));
  await lead({
    list: async (node) => (await store.list(node)).map(({ digest, sizeBytes }) => ({ digest, sizeBytes })),
    remove: (node, one) => store.remove(node, one),
    ...{ markKnown: unsupported, listManifests: unsupported, verify: unsupported },
  });
  expect(filesOf('earlier')).toHaveLength(2);
});

describe('prune', () => {
  const create = (resource: typeof resources.pods | object, object: object) =>
    cluster.client.create(resource as typeof resources.pods, object as TypedObject);
  const resultsOf = async (query: string) =>
    Object.fromEntries(
      (await maintain(`prune?namespace=ci&${query}`)).map(({ name, result }) => [name.split('@')[1], result]),
    );

  test('deletes images that no tag, index, pod or workload references', async () => {
    const [stale, running, pinned] = [
      await pushImage('ci/app', 'latest', 'v1'),
      await pushImage('ci/app', 'latest', 'v2'),
      await pushImage('ci/app', 'latest', 'v3'),
    ];
    const platform = await pushImage('ci/app', undefined, 'v4');
    await pushManifest('ci/app', 'latest', { manifests: [{ digest: platform }] });
    const sign = async (digest: string) =>
      pushManifest('ci/app', undefined, { config: await pushBlob('ci/app', `of ${digest}`), subject: { digest } });
    const [staleSignature, runningSignature] = [await sign(stale), await sign(running), await sign(platform)];
    await create(resources.serviceAccounts, { metadata: { namespace: 'ci', name: 'default' } });
    const containers = (image: string) => [{ name: 'main', image }];
    const pod = await create(resources.pods, {
      metadata: { namespace: 'ci', name: 'web' },
      spec: { containers: containers('registry.example/ci/app') },
    });
    const containerStatuses = [
      { name: 'main', image: 'x', imageID: `registry.example/ci/app@${running}`, ready: true, restartCount: 0 },
    ];
    await cluster.client.update(resources.pods, { ...pod, status: { containerStatuses } } as TypedObject, 'status');
    const labels = { app: 'idle' };
    const template = { metadata: { labels }, spec: { containers: containers(`10.0.0.1:6443/ci/app@${pinned}`) } };
    await create(
      { group: 'apps', version: 'v1', resource: 'deployments' },
      {
        metadata: { namespace: 'ci', name: 'idle' },
        spec: { replicas: 0, selector: { matchLabels: labels }, template },
      },
    );

    expect(new Set(Object.values(await resultsOf('')))).toEqual(new Set(['kept']));
    const kept = { [running]: 'kept', [runningSignature!]: 'kept', [pinned]: 'kept' };
    const expected = { ...kept, [stale]: 'deleted', [staleSignature!]: 'deleted' };
    expect(await resultsOf('olderThanSeconds=0&dryRun=true')).toEqual(expected);
    expect(await resultsOf('olderThanSeconds=0&repository=other')).toEqual({});
    expect(await resultsOf('olderThanSeconds=0')).toEqual(expected);
    expect(await resultsOf('olderThanSeconds=0')).toEqual(kept);
    await lead();
    expect(['v1', 'v2', 'v3', 'v4'].map((one) => filesOf(one).length)).toEqual([0, 2, 2, 2]);
  });

  test('keeps a manifest that was tagged after the prune was planned', async () => {
    const digest = await pushImage('ci/late', '1', 'late');
    const repository = { namespace: 'ci', name: 'late' };
    const image = await registry.holdings.catalog.image(repository, digest);
    expect(await registry.holdings.removeUntagged(repository, image!)).toBe(false);
    expect(await statusOf('ci/late/manifests/1')).toBe(200);
  });

  test.each(['dryRun=yes', 'dryrun=true', 'namespace=', 'repository=app', 'olderThanSeconds=1h'])(
    'refuses the query %s',
    async (query) => {
      expect((await cluster.call('POST', `/v2/_trimast/prune?${query}`)).status).toBe(400);
    },
  );
});

test.each(['GET check', 'POST adopt', 'POST discard', 'POST prune', 'POST prune?namespace=ci&dryRun=true'])(
  'the maintenance request %s is forbidden to a user without permission',
  async (route) => {
    const [method, path] = route.split(' ');
    expect((await cluster.call(method!, `/v2/_trimast/${path}`, { as: 'eve' })).status).toBe(403);
  },
);

test('a platform manifest of a tagged index cannot be deleted on its own', async () => {
  const platform = await pushImage('team/multi', undefined, 'platform');
  const index = await pushManifest('team/multi', '1', { manifests: [{ digest: platform }] });
  expect((await cluster.call('DELETE', `/v2/team/multi/manifests/${platform}`)).text).toContain(
    'a part of team/multi:1',
  );
  await must('DELETE', `/v2/team/multi/manifests/${index}`);
  expect(await statusOf(`team/multi/manifests/${platform}`)).toBe(404);
});

test('listing tags fails for an unknown repository, and returns an empty list for one without tags', async () => {
  expect((await cluster.call('GET', '/v2/team/unknown/tags/list')).body.errors[0].code).toBe('NAME_UNKNOWN');
  await pushImage('team/untagged', undefined, 'untagged');
  expect((await must('GET', '/v2/team/untagged/tags/list')).body.tags).toEqual([]);
});

test('a surplus copy of a blob is kept when the recorded copy is damaged', async () => {
  await pushImage('team/surplus', '1', 'surplus');
  await cluster.client.patch(registryResources.registries, { name: 'cluster' }, 'merge', { spec: { copies: 1 } });
  await registry.holdings.catalog.changeBlob('team', digestOf('surplus'), (spec) => ({ ...spec!, nodes: ['node-1'] }));
  const [recorded, surplus] = filesOf('surplus');
  writeFileSync(recorded!, 'damaged');
  await lead();
  await lead();
  expect(readFileSync(surplus!, 'utf8')).toBe('surplus');
  expect((await must('GET', `/v2/team/surplus/blobs/${digestOf('surplus')}`)).text).toBe('surplus');
});

test('a new leader of a large cluster audits the disks without waiting a full audit interval', async () => {
  const clock = new ManualClock(Date.now());
  const client = new Proxy(cluster.client, {
    get(target, method: keyof typeof cluster.client) {
      if (method !== 'list') return (target[method] as () => unknown).bind(target);
      const items = Array.from({ length: 5_000 }, (_, index) => ({ metadata: { name: `large-${index}` } }));
      return (...call: Parameters<typeof target.list>) =>
        call[0].resource === 'nodes' ? { items, resourceVersion: '1' } : target.list(...call);
    },
  });
  const { store, nodes, pods, holdings } = registry;
  const more = { clock, logger: silentLogger, signal: AbortSignal.abort() };
  const upkeep = new Upkeep({ client, store, nodes, pods, blobs: holdings.blobs, ...more });
  const audit = vi.spyOn(upkeep, 'audit').mockResolvedValue(true);
  await upkeep.pass();
  expect(audit).toHaveBeenCalledTimes(0);
  for (const _ of [1, 2]) {
    clock.advance(60_000);
    await upkeep.pass();
    expect(audit).toHaveBeenCalledTimes(1);
  }
});
