/**
 * Tests that every controller backs off when its writes are rejected. Each rejection has a different message, like real
 * ones that name a generated pod. A controller that copies the message into a status that it watches would requeue
 * itself forever.
 */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createKindRegistry } from '../api/registry.ts';
import { ApiError } from '../api/status.ts';
import { apiVersionOf, type GroupVersionResource, type TypedObject } from '../api/types.ts';
import { snapshotResources } from '../api/volume-snapshots/types.ts';
import type { FakeApiClient } from '../client/testing/fake-api-client.ts';
import type { ApiClient } from '../client/types.ts';
import { ControllerServiceCapability_RPC_Type as ControllerCan } from '../gen/csi/v1/csi_pb.ts';
import { RpcError } from '../lib/grpc/rpc-error.ts';
import { readYaml } from '../lib/yaml/index.ts';
import { type ControllerOptions, controllerNames, startControllers } from './index.ts';
import { harness, ManualClock } from './testing/harness.ts';
import { FakeStorage, seedNodes } from './volumes/testing/fake-storage.ts';

const writeVerbs = ['create', 'createCopies', 'update', 'patch', 'delete', 'deleteCollection', 'evict'];
/** A controller that writes this often while the clock stands still is spinning. */
const maxWritesAtOnce = 100;
/** The limit per controller, across all its objects, once its backoff has grown. */
const maxWritesPerMinute = 12;

const snapshotKinds = [
  { ...snapshotResources.snapshots, kind: 'VolumeSnapshot', namespaced: true },
  { ...snapshotResources.contents, kind: 'VolumeSnapshotContent', namespaced: false },
  { ...snapshotResources.classes, kind: 'VolumeSnapshotClass', namespaced: false },
];

function seed(client: FakeApiClient): void {
  const kinds = [...createKindRegistry().definitions, ...snapshotKinds];
  const definitions = snapshotKinds.map(({ group, version, resource, kind, namespaced }) => {
    const names = { kind, plural: resource };
    const versions = [{ name: version, served: true, storage: true }];
    return {
      kind: 'CustomResourceDefinition',
      metadata: { name: `${resource}.${group}` },
      spec: { group, names, versions, scope: namespaced ? 'Namespaced' : 'Cluster' },
      status: { acceptedNames: names, conditions: [{ type: 'Established', status: 'True' }] },
    };
  });
  const text = readFileSync(new URL('./testing/unfinished-work.yaml', import.meta.url), 'utf8');
  for (const object of [...definitions, ...(readYaml(text) as TypedObject[])]) {
    const kind = kinds.find((one) => one.kind === object.kind)!;
    const metadata = { ...(kind.namespaced && { namespace: 'default' }), ...object.metadata };
    client.seed(kind, { ...object, apiVersion: apiVersionOf(kind), metadata });
  }
  seedNodes(client, 'a', 'b');
}

function driver(): FakeStorage {
  const storage = new FakeStorage();
  const { capabilities } = storage.answers.ControllerGetCapabilities!({}) as { capabilities: object[] };
  capabilities.push({ type: { case: 'rpc', value: { type: ControllerCan.GET_CAPACITY } } });
  storage.answers.ControllerGetCapabilities = () => ({ capabilities });
  storage.answers.GetCapacity = () => ({ availableCapacity: 1n << 40n });
  storage.answers.CreateVolume = () => ({ volume: { volumeId: 'new', capacityBytes: 1n << 30n } });
  storage.answers.ControllerExpandVolume = () => ({ capacityBytes: 2n << 30n });
  storage.answers.CreateSnapshot = () => ({ snapshot: { snapshotId: 'new', readyToUse: true } });
  return storage;
}

interface Write {
  readonly verb: string;
  readonly resource: string;
  readonly isStatus: boolean;
}

test.each<[string, (write: Write) => boolean]>([
  ['all writes', ({ verb }) => verb !== 'driver'],
  ['all writes but statuses', ({ verb, isStatus }) => verb !== 'driver' && !isStatus],
  ['statuses', ({ isStatus }) => isStatus],
  ['creates and deletes', ({ verb }) => /^(create|delete|evict)/.test(verb)],
  ['writes of pods', ({ resource }) => resource === 'pods'],
  ['calls of storage drivers', ({ verb }) => verb === 'driver'],
])('every controller backs off when %s are refused', { timeout: 120_000 }, async (what, isRefused) => {
  const clock = new ManualClock(Date.parse('2026-06-01T10:00:00Z'));
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  seed(client);
  const { informers, signal, logger } = context;
  const storage = driver();
  const spinning = new Set<string>();
  const writtenAtMs = new Map(controllerNames.map((name) => [name, [] as number[]]));
  for (const [name, times] of writtenAtMs) {
    const attempt = async (write: Write, refusal: (text: string) => Error) => {
      times.push(clock.nowMs());
      if (times.at(-maxWritesAtOnce) === clock.nowMs()) {
        spinning.add(name);
        await new Promise(() => undefined);
      }
      if (isRefused(write)) throw refusal(`refusal ${times.length}`);
    };
    const its = new Proxy({} as ApiClient, {
      get(_, verb: string) {
        const call = Reflect.get(client, verb)?.bind(client);
        if (!writeVerbs.includes(verb)) return call;
        return async (target: GroupVersionResource, ...rest: unknown[]) => {
          const write = { verb, resource: target.resource ?? 'pods', isStatus: rest.includes('status') };
          // Do not count or reject the recording of Events: it is not retried, and does not show that the controller
          // had work.
          if (write.resource !== 'events' || verb === 'delete')
            await attempt(write, (text) => new ApiError('Forbidden', text));
          return call(target, ...rest);
        };
      },
    });
    const options: ControllerOptions = {
      nodeLifecycle: { lastSeen: async (nodes) => nodes.map((node) => (node === 'lost' ? 3_600_000 : 0)) },
      network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
      caPem: 'PEM',
      issueSecretToken: async () => 'token',
      async callDriver(...call) {
        if (!call[1].name.includes('Get'))
          await attempt({ verb: 'driver', resource: '', isStatus: false }, (text) => new RpcError(13, text));
        return storage.call(...call);
      },
      disabled: controllerNames.filter((other) => other !== name),
      informers,
      clock,
    };
    await startControllers({ client: its, term: 1, signal }, options, logger);
  }
  const pass = async (minutes: number) => {
    for (let second = 0; second < minutes * 60; second++) {
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
      clock.advance(1_000);
    }
  };
  const controllersWith = (holds: (writes: number) => boolean) =>
    [...writtenAtMs].filter(([, { length }]) => holds(length)).map(([name, { length }]) => `${name}: ${length}`);

  await pass(10);
  // Every controller must attempt a write, so a new controller needs objects in unfinished-work.yaml. The volume
  // expander only records events.
  if (what === 'all writes') expect.soft(controllersWith((writes) => writes === 0)).toEqual(['volume-expander: 0']);
  for (const times of writtenAtMs.values()) times.length = 0;
  await pass(5);
  expect.soft([...spinning]).toEqual([]);
  expect(controllersWith((writes) => writes > 5 * maxWritesPerMinute)).toEqual([]);
});
