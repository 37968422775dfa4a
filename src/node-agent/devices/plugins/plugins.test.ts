import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import http2 from 'node:http2';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { PodResourcesLister } from '../../../gen/kubernetes/podresources/v1/api_pb.ts';
import { GrpcClient } from '../../../lib/grpc/service.ts';
import { admit } from '../../pod/admission.ts';
import type { WantedPod } from '../../pod/types.ts';
import { testContainer, testPod } from '../../testing/pods.ts';
import { DeviceNode, until } from '../testing/device-node.ts';
import { FakeDevicePlugin } from '../testing/fake-plugins.ts';
import { CAPACITY_GRACE_MS } from './inventory.ts';

const gpu = 'example.com/gpu';
const both = { a: 'Healthy', b: 'Healthy' };
let node: DeviceNode;

beforeEach(async () => {
  node = new DeviceNode();
  await node.start();
});
afterEach(() => node.destroy());

const podWith = (uid: string, count = 1, resource = gpu) =>
  testPod(
    { containers: [testContainer('app', { resources: { requests: { [resource]: count } } })] },
    { uid, name: uid },
  );
const editsOf = (pod: WantedPod) => node.devices.editsFor(pod, pod.spec.containers[0]!);
const healthOf = (pod: WantedPod) => node.devices.healthOf(pod, pod.spec.containers[0]!)[0]?.resources?.[0]?.health;
const amounts = () => `${node.devices.amounts()?.allocatable[gpu]}/${node.devices.amounts()?.capacity[gpu]}`;

async function run(pod: WantedPod): Promise<string | undefined> {
  await node.devices.prepare(pod);
  return (await editsOf(pod))?.env.IDS;
}

async function register(...parameters: ConstructorParameters<typeof FakeDevicePlugin>): Promise<FakeDevicePlugin> {
  const plugin = node.own(new FakeDevicePlugin(...parameters));
  await plugin.register(node.folder, gpu);
  await until(() => node.devices.usable().has(gpu));
  return plugin;
}

describe('registration', () => {
  it('creates no state on a node without plugins', async () => {
    expect(await run(podWith('one'))).toBeUndefined();
    expect(node.devices.amounts()).toBeUndefined();
    expect(existsSync(node.stateDir)).toBe(false);
  });

  it('registers a plugin through the plugin watcher, and drops it when its socket is removed', async () => {
    const plugin = node.own(new FakeDevicePlugin(both));
    await plugin.appear(node.folder, gpu);
    await until(() => amounts() === '2/2' && plugin.registrationError === '');
    rmSync(join(node.folder.registrations, 'plugin.sock'));
    await until(() => amounts() === '0/2');
    node.clock.advance(CAPACITY_GRACE_MS);
    expect(amounts()).toBe('0/0');
  });

  it.each(['cpu', 'kubernetes.io/gpu', 'example.com/a b', 'a/b/c', 'Example.com/gpu', 'example./gpu'])(
    'refuses the resource name %s',
    async (name) => {
      await expect(node.own(new FakeDevicePlugin(both)).register(node.folder, name)).rejects.toThrow(
        'not a valid extended',
      );
    },
  );

  it('serves a client that sends the socket path as :authority', async () => {
    const socket = join(node.folder.devicePlugins, 'kubelet.sock');
    const session = http2.connect('http://localhost', { createConnection: () => createConnection(socket) });
    node.own({ stop: () => session.destroy() });
    const head = { ':method': 'POST', ':authority': socket, ':path': '/v1beta1.Registration/Register' };
    const emptyMessage = Buffer.alloc(5);
    const call = session.request({ ...head, 'content-type': 'application/grpc' }).end(emptyMessage);
    expect((await once(call, 'response'))[0]['grpc-message']).toContain('the endpoint "" does not name');
  });

  it('refuses another API version', async () => {
    await expect(node.own(new FakeDevicePlugin(both)).register(node.folder, gpu, 'v2')).rejects.toThrow(
      'needs v1beta1',
    );
  });
});

describe('allocation', () => {
  it("applies the plugin's preference and Allocate response, and calls PreStartContainer before each start", async () => {
    const plugin = await register(both, { preStartRequired: true, prefersLast: true });
    const pod = podWith('one');
    await run(pod);
    expect(await editsOf(pod)).toEqual({
      env: { IDS: 'b' },
      annotations: { 'example.com/ids': 'b' },
      mounts: [
        { containerPath: '/lib/gpu', hostPath: join(node.folder.root, 'gpu'), readOnly: true, propagation: 'private' },
      ],
      devices: [{ containerPath: '/dev/b', hostPath: '/dev/b', permissions: 'rw', readOnly: false }],
      cdiDevices: [],
    });
    expect(plugin.calls).toEqual(['allocate b', 'pre-start b', 'pre-start b']);
  });

  it('never allocates a device twice, or an unhealthy one', async () => {
    await register({ sick: 'Unhealthy', ...both });
    expect(amounts()).toBe('2/3');
    const outcomes = await Promise.all(['one', 'two', 'three'].map((uid) => run(podWith(uid)).catch(String)));
    expect(outcomes).toEqual(['a', 'b', expect.stringContaining('healthy, free devices is 0')]);
    await node.devices.release('two');
    expect(await run(podWith('three'))).toBe('b');
  });

  it('reports device health, and admission does not subtract a device twice if it is both unhealthy and in use', async () => {
    const plugin = await register(both);
    const pod = podWith('one');
    await run(pod);
    plugin.list({ ...both, a: 'Unhealthy' });
    await until(() => healthOf(pod) === 'Unhealthy');
    const judge = (count: number) =>
      admit(podWith('two', count), [pod], {
        allocatable: new Map([['pods', 9]]),
        allowedUnsafeSysctls: [],
        devices: node.devices.usable(),
      });
    expect(judge(1)).toBeUndefined();
    expect(judge(2)?.reason).toBe(`OutOf${gpu}`);
    plugin.stop();
    await until(() => healthOf(pod) === 'Unknown');
    expect(judge(2)).toBeUndefined();
  });

  it('ignores extended resources that have no plugin or that a claim provides', async () => {
    const plugin = await register(both);
    expect(await run(podWith('one', 1, 'example.com/dongle'))).toBeUndefined();
    const requestMappings = [{ containerName: 'app', resourceName: gpu, requestName: 'r' }];
    const pod = {
      ...podWith('two'),
      status: { extendedResourceClaimStatus: { resourceClaimName: 'c', requestMappings } },
    };
    await expect(run(pod)).rejects.toMatchObject({ reason: 'FailedPrepareDynamicResources' });
    expect(plugin.calls).toEqual([]);
  });

  it('fails the allocation if the checkpoint cannot be written', async () => {
    await register(both);
    rmSync(join(node.stateDir, 'plugins.json'), { force: true });
    mkdirSync(join(node.stateDir, 'plugins.json'));
    await expect(run(podWith('one'))).rejects.toThrow('EISDIR');
    await expect(editsOf(podWith('one'))).rejects.toThrow('EISDIR');
  });
});

describe('a restart of the agent', () => {
  it('keeps assignments, and makes new pods wait for the plugin', async () => {
    await register(both);
    await run(podWith('one'));
    await node.start();
    expect(amounts()).toBe('0/0');
    expect(node.devices.holders()).toEqual(['one']);
    expect((await editsOf(podWith('one')))?.env.IDS).toBe('a');
    await expect(run(podWith('two'))).rejects.toThrow('its device plugin is not registered');
    await register(both);
    expect(await run(podWith('two'))).toBe('b');
  });

  it('allocates again for a new sandbox, and replaces only devices that are gone', async () => {
    await register(both);
    await run(podWith('one', 2));
    await node.start();
    await expect(run(podWith('one', 2))).rejects.toThrow('not registered');
    const plugin = await register({ c: 'Healthy', d: 'Healthy', b: 'Healthy' });
    expect(await run(podWith('one', 2))).toBe('b,c');
    expect(plugin.calls).toEqual(['allocate b,c']);
  });

  it('uses the status of running pods when the checkpoint is missing', async () => {
    const allocatedResourcesStatus = [{ name: gpu, resources: [{ resourceID: 'a' }] }];
    const running = { ...podWith('one'), status: { containerStatuses: [{ name: 'app', allocatedResourcesStatus }] } };
    node.activePods = [running as WantedPod];
    await expect(editsOf(node.activePods[0]!)).rejects.toThrow('not registered');
    await register({ ...both, c: 'Healthy' });
    expect(await run(podWith('two'))).toBe('b');
    await node.devices.release('two');
    await register({ c: 'Healthy', ...both, d: 'Healthy' });
    await until(() => amounts() === '4/4');
    expect((await editsOf(node.activePods[0]!))?.env.IDS).toBe('a');
  });

  it('keeps an unreadable checkpoint, and starts no pod that may need a device', async () => {
    await register(both);
    const file = join(node.stateDir, 'plugins.json');
    writeFileSync(file, '{"format":1,"reso');
    await node.start();
    await expect(run(podWith('one'))).rejects.toThrow(`cannot read ${file}`);
    await expect(register(both)).rejects.toThrow('Drain the node');
    expect(await run(testPod())).toBeUndefined();
    expect(readFileSync(file, 'utf8')).toBe('{"format":1,"reso');
  });
});

it('serves the pod-resources API on a socket that only its owner can use', async () => {
  await register({ ...both, sick: 'Unhealthy' });
  node.activePods = [podWith('one')];
  await run(podWith('one'));
  const socket = join(node.folder.podResources, 'kubelet.sock');
  expect(statSync(socket).mode & 0o777).toBe(0o600);
  const client = new GrpcClient(PodResourcesLister, `unix:${socket}`, grpc.credentials.createInsecure());
  node.own({ stop: () => client.close() });
  const { list, get, getAllocatableResources } = PodResourcesLister.method;
  const device = (id: string) => ({ resourceName: gpu, deviceIds: [id], topology: { nodes: [{ ID: 1n }] } });
  const one = {
    name: 'one',
    namespace: 'default',
    containers: [{ name: 'app', devices: [device('a')], cpuIds: [3n] }],
  };
  expect(await client.unary(list, {})).toMatchObject({ podResources: [one] });
  expect(await client.unary(get, { podName: 'one', podNamespace: 'default' })).toMatchObject({ podResources: one });
  await expect(client.unary(get, { podName: 'one', podNamespace: 'other' })).rejects.toThrow('not found');
  expect(await client.unary(getAllocatableResources, {})).toMatchObject({
    devices: [device('a'), device('b')],
    cpuIds: [2n, 3n],
  });
});
