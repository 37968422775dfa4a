/**
 * Creates and deletes claims while leaders change, nodes come and go, and the driver responds late, twice or never. No
 * objects or volumes may leak. As with local disks, each node's driver knows only its own volumes.
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { EventRecorder } from '../../client/events.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import type { CreateVolumeRequest, DeleteVolumeRequest } from '../../gen/csi/v1/csi_pb.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { RpcError } from '../../lib/grpc/rpc-error.ts';
import { silentLogger } from '../../lib/logger.ts';
import { Prng } from '../../lib/prng.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { volumeBinderController } from './binder/controller.ts';
import type { CallDriver } from './drivers/call-driver.ts';
import { volumeProvisionerController } from './provisioner/controller.ts';
import { driverName, FakeStorage, rackLabel as nodeLabel, seedNodes } from './testing/fake-storage.ts';

const claims = 100;
const seed = Number(process.env.TRIMAST_SEED ?? 1);
/** The factor by which the test's clock runs faster than real time, because driver retries take seconds. */
const faster = 100;
const clock: Clock = {
  nowMs: () => systemClock.nowMs(),
  monotonicMs: () => systemClock.monotonicMs() * faster,
  setTimer: (delayMs, callback) => systemClock.setTimer(delayMs / faster, callback),
};
const [deadlineExceeded, resourceExhausted, aborted, unavailable] = [4, 8, 10, 14];

const prng = new Prng(seed);
const pause = (mostMs: number) => new Promise((resolve) => setTimeout(resolve, prng.float() * mostMs));

/** The existing volumes, as `NODE NAME`. */
const made = new Set<string>();
/** The volumes with an operation in progress, as `NODE NAME`. */
const pending = new Set<string>();
const abilities = new FakeStorage();
const call: CallDriver = async (to, method, request) => {
  if (method.name.includes('Capabilities')) return abilities.call(to, method, request);
  const { name, volumeId } = request as { readonly name?: string; readonly volumeId?: string };
  const volume = `${to.node} ${volumeId ?? name}`;
  // As CSI specifies, reject a call while another is pending, such as one from a deposed leader.
  if (pending.has(volume)) throw new RpcError(aborted, 'an operation on this volume is pending');
  pending.add(volume);
  return carryOut(to, method, request).finally(() => pending.delete(volume));
};
const carryOut: CallDriver = async (to, method, request) => {
  const answer = (value: object) => create(method.output, value as MessageInitShape<typeof method.output>);
  if (prng.float() < 0.1) throw new RpcError(unavailable, 'away');
  await pause(30);
  if (method.name === 'DeleteVolume') {
    made.delete(`${to.node} ${(request as DeleteVolumeRequest).volumeId}`);
    return answer({});
  }
  const { name } = request as CreateVolumeRequest;
  if (prng.float() < 0.2 && !made.has(`${to.node} ${name}`)) throw new RpcError(resourceExhausted, 'full');
  made.add(`${to.node} ${name}`);
  await pause(30);
  if (prng.float() < 0.2) throw new RpcError(deadlineExceeded, 'too late');
  return answer({ volume: { volumeId: name, accessibleTopology: [{ segments: { [nodeLabel]: to.node } }] } });
};

/** Starts a leader and returns a function that deposes it. Its later writes are rejected. */
function lead(client: FakeApiClient): () => void {
  const term = new AbortController();
  const { signal } = term;
  const fenced = new Proxy(client, {
    get(target, name: keyof FakeApiClient) {
      const value = target[name];
      if (typeof value !== 'function') return value;
      if (signal.aborted && ['create', 'update', 'patch', 'delete'].includes(name))
        return () => Promise.reject(new ApiError('Conflict', 'another master leads'));
      return value.bind(target);
    },
  });
  const logger = silentLogger;
  const informers = new InformerSet({ client: fenced, signal, logger, clock });
  const recorderFor = (component: string) =>
    new EventRecorder({ client: fenced, component, logger, clock, delayMs: 0 });
  const context: ControllerContext = {
    client: fenced,
    clientOf: () => fenced,
    informers,
    signal,
    clock,
    logger,
    recorderFor,
  };
  void volumeBinderController(context).run();
  void volumeProvisionerController(context, call).run();
  return () => term.abort();
}

it(`leaks nothing after ${claims} claims under leader changes (seed ${seed})`, async () => {
  const client = new FakeApiClient(clock);
  seedNodes(client, 'a', 'b');
  for (const node of ['a', 'b'])
    client.change<Node>(resources.nodes, { name: node }, (one) => {
      one.metadata!.labels = { [nodeLabel]: node };
    });
  client.seed(resources.storageClasses, { metadata: { name: 'made' }, provisioner: driverName } as object);
  let end = lead(client);
  const name = (i: number) => ({ namespace: 'default', name: `claim-${i}` });
  for (let i = 0; i < claims; i++) {
    await client.create<PersistentVolumeClaim>(resources.persistentVolumeClaims, {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: name(i),
      spec: { storageClassName: 'made', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      status: { phase: 'Pending' },
    });
    await pause(5);
    if (i >= 10) await client.delete(resources.persistentVolumeClaims, name(i - 10));
    const isReady = prng.float() < 0.7 ? 'True' : 'False';
    client.change<Node>(resources.nodes, { name: i % 2 ? 'a' : 'b' }, (one) => {
      one.status = { conditions: [{ type: 'Ready', status: isReady }] };
    });
    if (prng.float() < 0.1) {
      end();
      end = lead(client);
    }
  }
  for (let i = claims - 10; i < claims; i++) await client.delete(resources.persistentVolumeClaims, name(i));
  await client.until(() => client.all(resources.persistentVolumeClaims).length === 0);
  await client.until(() => client.all<PersistentVolume>(resources.persistentVolumes).length === 0);
  end();
  expect([...made]).toEqual([]);
});
