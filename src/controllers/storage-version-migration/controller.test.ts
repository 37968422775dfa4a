/** Tests storage version migrations against the real API server, and inspects the bytes in its store. */
import { expect, it, onTestFinished } from 'vitest';
import { definitionOf, specOf, versionOf } from '../../api/custom-resources/testing.ts';
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import { ApiError } from '../../api/status.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import type { ApiClient, ListOptions, ObjectKey } from '../../client/types.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import { contextFor } from '../testing/harness.ts';
import { storageVersionMigrationController, storageVersionMigrations } from './controller.ts';
import type { Migration } from './plan.ts';
import { pageSize } from './rewrite-page.ts';

const things = { group: 'example.com', version: 'v2', resource: 'things' };
const definitionKey = { name: 'things.example.com' };
const schema = specOf({ count: { type: 'integer' } });
const patiently = { timeout: 20_000 };
const keyAt = (index: number) => ({ namespace: 'default', name: `thing-${String(index).padStart(3, '0')}` });

interface Hooks {
  /** Called before the controller rewrites an object. */
  readonly rewrite?: (key: ObjectKey) => unknown;
  readonly list?: (options: ListOptions) => unknown;
  readonly clock?: Clock;
}

/** Stores `count` objects as v1, then makes v2 the storage version. */
async function setUp(count: number) {
  const { client, store } = await createTestApi();
  const { spec } = await client.create(customResourceDefinitions, definitionOf(schema));
  const conditions = [{ type: 'Established', status: 'True' }];
  const status = { acceptedNames: spec.names, conditions };
  await client.patch(customResourceDefinitions, definitionKey, 'merge', { status }, 'status');
  const keys = Array.from({ length: count }, (_, index) => keyAt(index));
  const thing = { apiVersion: 'example.com/v1', kind: 'Thing', spec: { count: 1 } };
  await Promise.all(keys.map((metadata) => client.create({ ...things, version: 'v1' }, { ...thing, metadata })));
  const storeAs = (storage: string, served = true) => {
    const versions = ['v1', 'v2'].map((name) =>
      versionOf(name, schema, name === storage ? { storage: true, served } : {}),
    );
    return client.patch(customResourceDefinitions, definitionKey, 'merge', { spec: { versions } });
  };
  await storeAs('v2');
  const conditionsOf = async (name = 'm') =>
    (await client.get<Migration>(storageVersionMigrations, { name })).status?.conditions ?? [];
  return {
    client,
    storeAs,
    lead({ rewrite, list, clock }: Hooks = {}) {
      const hooked = new Proxy({} as ApiClient, {
        get(_, verb: string) {
          const call = Reflect.get(client, verb)?.bind(client);
          const hook = verb === 'patch' ? rewrite : verb === 'list' ? list : undefined;
          if (!hook) return call;
          return async (resource: GroupVersionResource, argument: never, ...rest: unknown[]) => {
            if (resource.resource === 'things') await hook(argument);
            return call(resource, argument, ...rest);
          };
        },
      });
      const { context, stop } = contextFor(hooked, clock);
      onTestFinished(stop);
      void storageVersionMigrationController(context, [resources.configMaps]).run();
      return stop;
    },
    migrate: (name = 'm', resource: object = { group: 'example.com', resource: 'things' }) =>
      client.create<KubernetesObject>(storageVersionMigrations, {
        apiVersion: 'storagemigration.k8s.io/v1',
        kind: 'StorageVersionMigration',
        metadata: { name },
        spec: { resource },
      }),
    /** Returns the type and message of each of the migration's conditions that is True. */
    state: async (name?: string) =>
      (await conditionsOf(name))
        .filter((one) => one.status === 'True')
        .map(({ type, message }) => `${type}: ${message}`)
        .join('\n'),
    storedAs() {
      const values = keys.flatMap(
        ({ namespace, name }) => store.get(`/registry/example.com/things/${namespace}/${name}`)?.value ?? [],
      );
      return [...new Set(values.map((value) => JSON.parse(Buffer.from(value).toString()).apiVersion))].sort();
    },
    async definition() {
      const found = await client.get<CustomResourceDefinition>(customResourceDefinitions, definitionKey);
      const condition = found.status?.conditions?.find(({ type }) => type === 'StorageMigrating');
      return [found.status?.storedVersions?.join(), condition?.reason];
    },
  };
}

it('rewrites the objects of every list page without changing their content, and drops the old version from storedVersions', async () => {
  const { client, lead, migrate, state, storedAs, definition } = await setUp(pageSize + 5);
  const before = await client.get(things, keyAt(0));
  expect([storedAs(), await definition()]).toEqual([['example.com/v1'], ['v1,v2', undefined]]);
  lead();
  await migrate();
  await expect.poll(() => state(), patiently).toBe(`Succeeded: Migration completed: ${pageSize + 5} objects`);
  expect([storedAs(), await definition()]).toEqual([['example.com/v2'], ['v2', 'MigrationSucceeded']]);
  const metadata = { ...before.metadata, resourceVersion: expect.any(String) };
  expect(await client.get(things, keyAt(0))).toEqual({ ...before, metadata });
});

it('keeps a concurrent write, and does not bring back a deleted object', async () => {
  const { client, lead, migrate, state } = await setUp(2);
  lead({
    rewrite: (key) =>
      key.name === keyAt(0).name
        ? client.patch(things, key, 'merge', { spec: { count: 7 } })
        : client.delete(things, key),
  });
  await migrate();
  await expect.poll(() => state(), patiently).toMatch(/^Succeeded/);
  expect((await client.list(things)).items).toMatchObject([{ spec: { count: 7 } }]);
});

it('a new leader rewrites only what is left, and a second migration waits for the first', async () => {
  const { lead, migrate, state, storedAs, definition } = await setUp(pageSize + 1);
  const last = keyAt(pageSize);
  const stop = lead({ rewrite: ({ name }) => name === last.name && Promise.reject(new ApiError('Timeout', 'slow')) });
  await migrate();
  await expect.poll(() => state(), patiently).toContain(`transient error: cannot rewrite "default/${last.name}": slow`);
  await migrate('z');
  stop();
  expect(await definition()).toEqual(['v1,v2', 'MigrationRunning']);
  const seen: string[][] = [];
  lead({ rewrite: async ({ name }) => seen.push([name, await state(), await state('z')]) });
  await expect.poll(() => state('z'), patiently).toMatch(/^Succeeded/);
  expect(seen.filter(([, first]) => first!.startsWith('Running'))).toEqual([[last.name, expect.any(String), '']]);
  expect(storedAs()).toEqual(['example.com/v2']);
});

it("continues when the list's continue token has expired", async () => {
  const { lead, migrate, state, storedAs } = await setUp(pageSize + 1);
  let expiries = 0;
  lead({
    list(options) {
      if (options.continue && expiries++ === 0)
        throw new ApiError('Expired', 'too old', undefined, { metadata: { continue: options.continue } });
    },
  });
  await migrate();
  await expect.poll(() => state(), patiently).toBe(`Succeeded: Migration completed: ${pageSize + 1} objects`);
  expect(storedAs()).toEqual(['example.com/v2']);
});

it('fails and keeps storedVersions when the rewrite of an object is rejected', async () => {
  const { lead, migrate, state, definition } = await setUp(1);
  lead({ rewrite: () => Promise.reject(new ApiError('Forbidden', 'denied by policy')) });
  await migrate();
  await expect.poll(() => state(), patiently).toBe('Failed: cannot rewrite "default/thing-000": denied by policy');
  expect(await definition()).toEqual(['v1,v2', 'MigrationFailed']);
});

it('keeps storedVersions when the definition changes during the migration', async () => {
  const { lead, migrate, state, definition, storeAs } = await setUp(pageSize + 1);
  lead({ rewrite: ({ name }) => name === keyAt(pageSize).name && storeAs('v1') });
  await migrate();
  await expect.poll(() => state(), patiently).toMatch(/^Succeeded/);
  expect(await definition()).toEqual(['v1,v2', 'MigrationSucceeded']);
});

it("sets the definition's condition to MigrationFailed when a running migration is deleted", async () => {
  const { client, lead, migrate, state, definition } = await setUp(1);
  lead({ rewrite: () => Promise.reject(new ApiError('InternalError', 'webhook down')) });
  await migrate();
  await expect.poll(() => state(), patiently).toContain('webhook down');
  await client.delete(storageVersionMigrations, { name: 'm' });
  await expect.poll(definition, patiently).toEqual(['v1,v2', 'MigrationFailed']);
});

it('fails a migration if the storage version is not served or the resource is unknown, and migrates a built-in resource', async () => {
  const { lead, migrate, state, storeAs, storedAs } = await setUp(1);
  await storeAs('v2', false);
  const clock: Clock = Object.create(systemClock, { nowMs: { value: () => Date.now() + 61_000 } });
  lead({ clock });
  await migrate();
  await migrate('typo', { resource: 'configmap' });
  await migrate('maps', { resource: 'configmaps' });
  await expect.poll(() => state(), patiently).toMatch(/^Failed: the storage version v2 is not served/);
  await expect.poll(() => state('typo'), patiently).toMatch(/^Failed: resource "configmap" is neither/);
  await expect.poll(() => state('maps'), patiently).toMatch(/^Succeeded/);
  expect(storedAs()).toEqual(['example.com/v1']);
});
