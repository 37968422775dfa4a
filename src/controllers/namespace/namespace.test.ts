import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { ConfigMap, Namespace } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { podOf } from '../testing/objects.ts';
import { namespaceController } from './controller.ts';

let h: Harness;
const watched = [
  { ...resources.pods, kind: 'Pod', namespaced: true },
  { ...resources.configMaps, kind: 'ConfigMap', namespaced: true },
];
const contents = [...watched, { ...resources.events, kind: 'Event', namespaced: true }];
const namespace = (name: string): Namespace => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
const configMap = (name: string, finalizers: string[] = []): ConfigMap => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'team', finalizers },
});
const found = () => h.client.find<Namespace>(resources.namespaces, { name: 'team' });
const condition = (type: string) => {
  const it = found()?.status?.conditions?.find((candidate) => candidate.type === type);
  return it && `${it.status} ${it.reason}: ${it.message}`;
};

beforeEach(async () => {
  h = harness();
  void namespaceController(h.context, { contents, watched }).run();
  await h.client.create(resources.namespaces, namespace('team'));
});
afterEach(() => h.stop());

it('deletes everything in a namespace, nothing elsewhere, then the namespace', async () => {
  await h.client.create(resources.configMaps, configMap('a'));
  h.client.seed(resources.configMaps, { ...configMap('b'), metadata: { name: 'b', namespace: 'other' } });
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => found() === undefined);
  expect(h.client.all(resources.configMaps).map(({ metadata }) => metadata?.name)).toEqual(['b']);
});

it('leaves an active namespace alone', async () => {
  await h.client.create(resources.configMaps, configMap('a'));
  await h.client.idle();
  expect(h.client.all(resources.configMaps)).toHaveLength(1);
});

it('waits for terminating pods and objects with finalizers, and reports them in conditions', async () => {
  const pod = podOf({ name: 'p', node: 'n1' });
  h.client.seed(resources.pods, { ...pod, metadata: { ...pod.metadata, namespace: 'team' } });
  await h.client.create(resources.configMaps, configMap('held', ['example.com/hold']));
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => condition('NamespaceContentRemaining')?.startsWith('True') === true);
  expect(condition('NamespaceContentRemaining')).toBe(
    'True SomeResourcesRemain: Some resources are remaining: pods. has 1 resource instances',
  );
  // Other objects remain until the pod is gone.
  expect(h.client.all<ConfigMap>(resources.configMaps)[0]?.metadata?.deletionTimestamp).toBeUndefined();
  await h.client.delete(resources.pods, { namespace: 'team', name: 'p' }, { gracePeriodSeconds: 0 });
  await h.client.until(() => condition('NamespaceContentRemaining')?.includes('pods') === false);
  expect(condition('NamespaceContentRemaining')).toContain('configmaps. has 1 resource instances');
  expect(condition('NamespaceFinalizersRemaining')).toContain('example.com/hold in 1 resource instances');
  const held = { namespace: 'team', name: 'held' };
  await h.client.patch(resources.configMaps, held, 'merge', { metadata: { finalizers: [] } });
  await h.client.until(() => found() === undefined);
});

it('keeps the namespace while its contents cannot be deleted, and tries again', async () => {
  await h.client.create(resources.configMaps, configMap('a'));
  h.client.intercept = ({ verb }) => {
    if (verb === 'deletecollection') throw new ApiError('InternalError', 'disk is sad');
  };
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => condition('NamespaceDeletionContentFailure')?.includes('disk is sad') === true);
  h.client.intercept = undefined;
  await h.client.until(() => found() === undefined);
});

it('finalizes a namespace only once, even while the cache is stale', async () => {
  for (const name of ['a', 'b']) await h.client.create(resources.configMaps, configMap(name));
  await h.client.idle();
  const finalizations = () => h.client.calls.filter(({ subresource }) => subresource === 'finalize').length;
  await h.client.delete(resources.namespaces, { name: 'team' });
  h.client.intercept = ({ subresource }) => {
    if (subresource === 'finalize') h.client.holdWatches(resources.namespaces);
  };
  await h.client.until(() => found() === undefined);
  h.client.seed(resources.configMaps, configMap('late'));
  h.client.remove(resources.configMaps, { namespace: 'team', name: 'late' });
  await h.client.idle(100);
  expect(finalizations()).toBe(1);
});

it('deletes the other resources while one cannot be listed, and names that resource in a condition', async () => {
  await h.client.create(resources.configMaps, configMap('a'));
  h.client.intercept = ({ verb, resource }) => {
    if (verb === 'list' && resource.resource === 'events') throw new ApiError('InternalError', 'webhook is down');
  };
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.idle(60);
  expect(condition('NamespaceDeletionContentFailure')).toContain('events: webhook is down');
  expect(h.client.all(resources.configMaps)).toEqual([]);
  h.client.intercept = undefined;
  await h.client.until(() => found() === undefined);
});

it.each([
  ['spec', { spec: { finalizers: ['kubernetes', 'example.com/audit'] } }, ['example.com/audit']],
  ['metadata', { metadata: { name: 'team', finalizers: ['example.com/audit'] } }, []],
])('reports that the contents are gone while a finalizer in its %s keeps the namespace', async (_, change, left) => {
  h.client.change<Namespace>(resources.namespaces, { name: 'team' }, (team) => {
    Object.assign(team, change, { metadata: { ...team.metadata, ...('metadata' in change && change.metadata) } });
  });
  await h.client.create(resources.configMaps, configMap('held', ['example.com/hold']));
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => condition('NamespaceFinalizersRemaining')?.startsWith('True') === true);
  h.client.remove(resources.configMaps, { namespace: 'team', name: 'held' });
  await h.client.until(() => (found()?.spec?.finalizers ?? []).length === left.length);
  expect(found()?.spec?.finalizers ?? []).toEqual(left);
  for (const type of ['NamespaceContentRemaining', 'NamespaceFinalizersRemaining'])
    expect(condition(type)).toMatch(/^False/);
});

it('finalizes a namespace after a conflict', async () => {
  h.client.intercept = ({ subresource }) => {
    if (subresource !== 'finalize') return;
    h.client.intercept = undefined;
    throw new ApiError('Conflict', 'the object has been modified');
  };
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => found() === undefined);
  expect(h.client.intercept).toBeUndefined();
});

it('keeps the conditions of other controllers, and sums up finalizers across resources', async () => {
  h.client.change<Namespace>(resources.namespaces, { name: 'team' }, (team) => {
    team.status = { ...team.status, conditions: [{ type: 'Audited', status: 'True', reason: 'Done', message: 'ok' }] };
  });
  h.client.seed(resources.configMaps, configMap('a', ['example.com/hold']));
  h.client.seed(resources.events, { metadata: configMap('b', ['example.com/hold']).metadata });
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => condition('NamespaceFinalizersRemaining') !== undefined);
  expect(condition('NamespaceFinalizersRemaining')).toContain('example.com/hold in 2 resource instances');
  expect(condition('Audited')).toBe('True Done: ok');
});

it('says "at least" in the conditions if it has counted only the first page of objects', async () => {
  const list = h.client.list.bind(h.client);
  vi.spyOn(h.client, 'list').mockImplementation(async (resource, options) => {
    const all = await list(resource, options);
    const items = all.items.slice(0, options?.limit);
    return { ...all, items, continue: items.length < all.items.length ? 'more' : undefined };
  });
  for (let n = 0; n < 101; n++) h.client.seed(resources.configMaps, configMap(`held-${n}`, ['example.com/hold']));
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.until(() => condition('NamespaceContentRemaining')?.startsWith('True') === true);
  expect(condition('NamespaceContentRemaining')).toContain('configmaps. has at least 100 resource instances');
  expect(condition('NamespaceFinalizersRemaining')).toContain('example.com/hold in at least 100 resource instances');
});

it("finalizes a namespace that has another finalizer without using PATCH, which the controller's stock role does not allow", async () => {
  h.client.change<Namespace>(resources.namespaces, { name: 'team' }, (team) => {
    team.spec = { finalizers: ['kubernetes', 'example.com/audit'] };
  });
  h.client.intercept = ({ verb }) => {
    if (verb === 'patch') throw new ApiError('Forbidden', 'the role does not allow patch');
  };
  await h.client.delete(resources.namespaces, { name: 'team' });
  await h.client.idle(40);
  expect(found()?.spec?.finalizers).toEqual(['example.com/audit']);
  expect(condition('NamespaceContentRemaining')).toMatch(/^False/);
});
