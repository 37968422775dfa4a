import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { PodStatus } from '../../../api/generated/types/core-v1.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { DEFAULT_VERIFICATION, ImageRecords } from '../../images/image-records.ts';
import { PodManager } from '../../pod/pod-manager.ts';
import { ImagePuller } from '../../pod/pull-image.ts';
import type { WantedPod } from '../../pod/types.ts';
import { ProbeManager } from '../../probes/probe-manager.ts';
import type { WantedChange } from '../../session/wanted-set.ts';
import { FakeRuntime } from '../../testing/fake-runtime.ts';
import { testContainer, testPod } from '../../testing/pods.ts';
import { createNoStorage } from '../../volumes/no-storage.ts';
import { DeviceNode, until } from '../testing/device-node.ts';
import { FakeDraDriver, fakeDriverName } from '../testing/fake-plugins.ts';
import { SLICE_GRACE_MS } from './drivers.ts';

const bothDevices = ['a.com/gpu=gpu-big', 'a.com/gpu=gpu-small'];
let node: DeviceNode;

beforeEach(async () => {
  node = new DeviceNode();
  await node.start();
  putClaim(['one', 'two']);
});
afterEach(() => node.destroy());

function putClaim(reservedFor: string[], device = 'big', metadata: object = {}): void {
  const results = [{ request: 'big', driver: fakeDriverName, pool: 'pool', device }];
  node.objects.set('resourceclaims/gpu', {
    metadata: { name: 'gpu', uid: 'claim-uid', ...metadata },
    status: { allocation: { devices: { results } }, reservedFor: reservedFor.map((uid) => ({ uid })) },
  });
}

function podWith(uid: string, request?: string, source: object = { resourceClaimName: 'gpu' }): WantedPod {
  const containers = [
    testContainer('app', { resources: { claims: [{ name: 'own', request }] } }),
    testContainer('other'),
  ];
  return testPod({ containers, resourceClaims: [{ name: 'own', ...source }] }, { uid, name: uid });
}

const cdiOf = async (pod: WantedPod, index = 0) =>
  (await node.devices.editsFor(pod, pod.spec.containers[index]!))?.cdiDevices;

async function run(pod: WantedPod): Promise<readonly string[] | undefined> {
  await node.devices.prepare(pod);
  return cdiOf(pod);
}

async function register(version?: string, socket?: string): Promise<FakeDraDriver> {
  const driver = node.own(new FakeDraDriver(version));
  await driver.appear(node.folder, socket);
  await until(() => driver.registrationError !== undefined);
  return driver;
}

describe('claims', () => {
  it.each(['v1', 'v1beta1'])(
    'are prepared once through API %s, and unprepared after the last pod releases them',
    async (version) => {
      const driver = await register(version);
      expect(await Promise.all([run(podWith('one')), run(podWith('two', 'big'))])).toEqual([
        bothDevices,
        [bothDevices[0]],
      ]);
      expect(await cdiOf(podWith('one'), 1)).toBeUndefined();
      await node.devices.release('one');
      expect(driver.calls).toEqual(['prepare gpu']);
      await node.devices.release('two');
      expect(driver.calls).toEqual(['prepare gpu', 'unprepare gpu']);
      expect(node.devices.holders()).toEqual([]);
    },
  );

  it('must be reserved for the pod, and created for it if they come from a template', async () => {
    const driver = await register();
    await expect(run(podWith('three'))).rejects.toThrow('ResourceClaim "gpu" is not reserved for this pod');
    const pod = podWith('one', undefined, { resourceClaimTemplateName: 'template' });
    node.objects.set('pods/one', pod);
    await expect(run(pod)).rejects.toThrow('has not been created yet');
    node.objects.set('pods/one', { status: { resourceClaimStatuses: [{ name: 'own', resourceClaimName: 'gpu' }] } });
    await expect(run(pod)).rejects.toThrow('was not created for this pod');
    expect(driver.calls).toEqual([]);
    putClaim(['one'], 'big', { ownerReferences: [{ uid: 'one', controller: true }] });
    expect(await run(pod)).toEqual(bothDevices);
  });

  it('are not held while the driver is missing, but stay held after failed prepare and unprepare calls', async () => {
    await expect(run(podWith('one'))).rejects.toThrow(`DRA driver ${fakeDriverName} is not registered`);
    expect(node.devices.holds('one')).toBe(false);
    const driver = await register();
    driver.error = 'on fire';
    await expect(run(podWith('one'))).rejects.toThrow('NodePrepareResources failed for ResourceClaim "gpu": on fire');
    await expect(cdiOf(podWith('one'))).rejects.toThrow('on fire');
    await expect(node.devices.release('one')).rejects.toThrow('NodeUnprepareResources failed');
    expect(node.devices.holds('one')).toBe(true);
  });

  it('are prepared again for a new pod after a failed release', async () => {
    const driver = await register();
    await run(podWith('one'));
    driver.error = 'busy';
    await expect(node.devices.release('one')).rejects.toThrow('busy');
    driver.error = '';
    await run(podWith('two'));
    await node.devices.release('one');
    expect(driver.calls).toEqual(['prepare gpu', 'unprepare gpu', 'prepare gpu']);
  });

  it('are not used with the devices of an earlier allocation', async () => {
    await register();
    await run(podWith('one'));
    putClaim(['two'], 'other');
    await expect(run(podWith('two'))).rejects.toThrow('still prepared with other devices');
    await node.devices.release('one');
    expect(await run(podWith('two'))).toEqual(bothDevices);
  });

  it('stay usable after an agent restart while the driver and API are unavailable, and are prepared again for a new sandbox', async () => {
    const first = await register();
    await run(podWith('one'));
    first.stop();
    node.objects.clear();
    await node.start();
    expect(await cdiOf(podWith('one'))).toEqual(bothDevices);
    putClaim(['one']);
    const second = await register();
    await run(podWith('one'));
    await node.devices.release('one');
    expect(second.calls).toEqual(['prepare gpu', 'unprepare gpu']);
  });

  it('prevent the container from starting if the runtime lacks CDI', async () => {
    await register();
    node.hasCdi = false;
    await expect(run(podWith('one'))).rejects.toThrow('no CDI');
  });
});

describe('drivers', () => {
  it('are refused without a common API version', async () => {
    expect((await register('v9')).registrationError).toContain('needs v1.DRAPlugin or v1beta1.DRAPlugin');
  });

  it('are replaced by a newer instance, and their ResourceSlices are deleted only when no instance is left', async () => {
    const old = await register('v1', 'old.sock');
    const current = await register('v1', 'new.sock');
    await run(podWith('one'));
    expect([old.calls, current.calls]).toEqual([[], ['prepare gpu']]);
    let hasChanged = false;
    node.onChange = () => {
      hasChanged = true;
    };
    old.stop();
    await until(() => hasChanged);
    node.clock.advance(SLICE_GRACE_MS);
    expect(node.apiCalls).toEqual([]);
    current.stop();
    await until(() => {
      node.clock.advance(SLICE_GRACE_MS);
      return node.apiCalls.length === 2;
    });
    expect(node.apiCalls).toEqual([`list spec.nodeName=node-1,spec.driver=${fakeDriverName}`, 'delete slice']);
  });

  it('have their ResourceSlices deleted if they stopped while the agent was down', async () => {
    const driver = await register();
    await node.devices.stop();
    driver.stop();
    await node.start();
    node.clock.advance(SLICE_GRACE_MS);
    await until(() => node.apiCalls.includes('delete slice'));
  });

  it('report device health, which becomes Unknown if the report is not renewed', async () => {
    const driver = await register();
    const pod = podWith('one', 'small');
    await run(pod);
    const health = () => node.devices.healthOf(pod, pod.spec.containers[0]!);
    await until(() => driver.report);
    driver.report!('small', 2, 'é'.repeat(600));
    await until(() => health()[0]?.resources?.[0]?.health === 'Unhealthy');
    const resources = [{ resourceID: bothDevices[1], health: 'Unhealthy', message: `${'é'.repeat(510)}...` }];
    expect(health()).toEqual([{ name: 'claim:own/small', resources }]);
    node.clock.advance(30_000);
    expect(health()[0]?.resources).toEqual([{ resourceID: bothDevices[1], health: 'Unknown' }]);
  });
});

describe('a pod', () => {
  let runtime: FakeRuntime;
  let statuses: PodStatus[];
  let events: string[];

  function manage(pods: WantedPod[]): PodManager {
    const { clock, devices } = node;
    const logger = silentLogger;
    runtime = new FakeRuntime(() => clock.nowMs());
    statuses = [];
    events = [];
    const records = new ImageRecords({ settings: DEFAULT_VERIFICATION, clock, logger });
    const manager = new PodManager({
      ...{ runtime, devices, clock, logger, storage: createNoStorage() },
      probes: new ProbeManager({ runtime, clock, onChange: () => undefined, onFailure: () => undefined }),
      puller: new ImagePuller({ runtime, records, signal: new AbortController().signal }),
      node: {
        ...{
          name: 'node-1',
          hostIp: '192.0.2.1',
          memoryBytes: 2 ** 30,
          seccompDir: '',
          clusterDns: [],
          clusterDomain: '',
        },
        allocatable: { cpu: '2', memory: '1Gi', ephemeralStorage: '1Gi' },
        capacity: { allocatable: new Map([['pods', 110]]), allowedUnsafeSysctls: [] },
        hostDns: { servers: [], searches: [], options: [] },
      },
      objects: () => ({ configMap: () => undefined, secret: () => undefined }),
      recordEvent: (_pod, _type, reason) => events.push(reason),
      publish: (_pod, status) => statuses.push(status),
      gone: () => undefined,
    });
    node.onChange = () => manager.devicesChanged();
    node.own({ stop: () => void manager.stop() });
    manager.start();
    const changes = pods.map((object) => ({ resource: 'pods', ...object.metadata, object }));
    manager.apply(changes as unknown as WantedChange[], true);
    return manager;
  }

  it('waits for its driver, and is not finished before its devices are released', async () => {
    const pod = podWith('one');
    manage([{ ...pod, spec: { ...pod.spec, restartPolicy: 'Never' } }]);
    await until(() => events.includes('FailedPrepareDynamicResources'));
    expect(runtime.calls).toEqual([]);
    const driver = await register();
    await until(() => statuses.at(-1)?.phase === 'Running');
    expect([...runtime.specs.values()].map(({ cdiDevices }) => cdiDevices)).toEqual([bothDevices, undefined]);
    driver.error = 'busy';
    runtime.exit('app', 0);
    runtime.exit('other', 0);
    await until(() => events.includes('FailedReleaseDevices'));
    expect(statuses.at(-1)).toMatchObject({ phase: 'Running', containerStatuses: [{ state: { terminated: {} } }, {}] });
    driver.error = '';
    await until(() => {
      node.clock.advance(1_000);
      return statuses.at(-1)?.phase === 'Succeeded';
    });
    expect(statuses.at(-1)?.containerStatuses?.[0]?.allocatedResourcesStatus).toMatchObject([{ name: 'claim:own' }]);
  });

  it('that was deleted while the agent was down has its devices released', async () => {
    const driver = await register();
    await run(podWith('one'));
    await node.start();
    manage([]);
    await until(() => !node.devices.holds('one'));
    expect(driver.calls).toEqual(['prepare gpu', 'unprepare gpu']);
  });
});
