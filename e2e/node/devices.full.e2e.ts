/**
 * Pods get devices from Kubernetes' own sample device plugin and DRA test driver, which run unchanged as DaemonSets.
 *
 * TRIMAST_DEVICE_DRIVERS names a directory with static builds of `sample-device-plugin`
 * (test/images/sample-device-plugin in the Kubernetes source) and `dra-test-driver` (test/e2e/dra/test-driver). CDI
 * needs containerd 1.7.2 or later in TRIMAST_CONTAINERD.
 */
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { PodResourcesLister } from '../../src/gen/kubernetes/podresources/v1/api_pb.ts';
import { GrpcClient } from '../../src/lib/grpc/service.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { loadProgram } from '../support/program-image.ts';
import { claim, draDriver, driverName, pod, resourceName, samplePlugin } from './devices-manifests.ts';

const drivers = process.env.TRIMAST_DEVICE_DRIVERS;
const containerd = process.env.TRIMAST_CONTAINERD;
const cdiDir = '/var/run/cdi';

describe.skipIf(drivers === undefined || containerd === undefined)('devices', () => {
  let cluster: Cluster;
  const apply = (...objects: object[]) =>
    cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }));
  const ready = (...names: string[]) =>
    cluster.kubectl(`wait pod ${names.join(' ')} --for=condition=Ready --timeout=90s`);
  const statusOf = async (name: string) => (await cluster.json<Pod>(`get pod ${name}`)).status!;
  const containerOf = async (name: string) => (await statusOf(name)).containerStatuses![0]!;
  const envOf = (name: string) => cluster.kubectl(`exec ${name} -- env`);
  const sampleDeviceOf = async (name: string) => /^CDI_DEVICE=CDI-(.*)$/m.exec(await envOf(name))?.[1];
  const cdiFiles = async (name: string) => {
    const uid = await cluster.kubectl(`get resourceclaim ${name} -o jsonpath={.metadata.uid}`);
    return readdirSync(cdiDir).filter((file) => file.includes(uid));
  };
  const allocatable = (name: string, count: string) =>
    waitFor(
      `${count} of ${name}`,
      async () => (await cluster.json<Node>('get node worker-1')).status!.allocatable![name] === count,
    );
  const event = (name: string, text: string) =>
    waitFor(text, async () =>
      (await cluster.kubectl(`get events --field-selector involvedObject.name=${name}`)).includes(text),
    );
  const restartContainer = async (name: string) => {
    const { restartCount } = await containerOf(name);
    await cluster.tryKubectl(['exec', name, '--', 'killall', 'sleep']);
    await waitFor(`a restart of ${name}`, async () => {
      const now = await containerOf(name);
      return now.restartCount > restartCount && now.ready;
    });
  };
  const podResources = async (podName: string) => {
    const socket = join(cluster.dir, 'data/worker-1/kubelet/pod-resources/kubelet.sock');
    const client = new GrpcClient(PodResourcesLister, `unix:${socket}`, credentials.createInsecure());
    const answer = client.unary(PodResourcesLister.method.get, { podName, podNamespace: 'default' });
    return (await answer.finally(() => client.close())).podResources!.containers[0]!;
  };
  const sample = (name: string) => pod(name, { limits: { [resourceName]: 1 } });
  const claiming = (name: string, resourceClaimName: string) =>
    pod(name, { claims: [{ name: 'own' }] }, { resourceClaims: [{ name: 'own', resourceClaimName }] });
  const hadCdiDir = existsSync(cdiDir);

  beforeAll(async () => {
    process.env.PATH = `${containerd}:${process.env.PATH}`;
    mkdirSync(cdiDir, { recursive: true });
    cluster = new Cluster();
    await cluster.up('--masters', '1', '--workers', '1');
    for (const name of ['sample-device-plugin', 'dra-test-driver'])
      await loadProgram(cluster, join(drivers!, name), `trimast.local/${name}:latest`);
    await apply(samplePlugin(), ...draDriver);
  });

  afterAll(async () => {
    await cluster.destroy();
    for (const file of ['/tmp/Dev-1', '/tmp/Dev-2']) rmSync(file, { force: true });
    const isOurs = (file: string) => file.startsWith(driverName) || file === 'example.com.json';
    for (const file of readdirSync(cdiDir).filter(isOurs)) rmSync(join(cdiDir, file));
    if (!hadCdiDir && readdirSync(cdiDir).length === 0) rmSync(cdiDir, { recursive: true });
  });

  test('a device plugin gives each pod a device of its own', async () => {
    await allocatable(resourceName, '2');
    await apply(sample('a'), sample('b'));
    await ready('a', 'b');
    const ids = [await sampleDeviceOf('a'), await sampleDeviceOf('b')];
    expect(ids.toSorted()).toEqual(['Dev-1', 'Dev-2']);
    await cluster.kubectl(`exec a -- test -b /tmp/CDI-${ids[0]} -a -f /tmp/${ids[0]}`);
    expect((await containerOf('a')).allocatedResourcesStatus).toEqual([
      { name: resourceName, resources: [{ resourceID: ids[0], health: 'Healthy' }] },
    ]);
    expect((await podResources('a')).devices).toMatchObject([{ resourceName, deviceIds: [ids[0]] }]);

    await apply(pod('too-many', { limits: { [resourceName]: 1 } }, { nodeName: 'worker-1' }));
    await waitFor('the rejection', async () => (await statusOf('too-many')).reason === `OutOf${resourceName}`);
  });

  test('a DRA driver prepares a shared claim, and a claim for an extended resource', async () => {
    const extended = pod('extended', { limits: { [`deviceclass.resource.kubernetes.io/${driverName}`]: 1 } });
    await apply(claim('shared'), claiming('c', 'shared'), claiming('d', 'shared'), extended);
    await ready('c', 'd', 'extended');
    for (const name of ['c', 'd']) expect(await envOf(name)).toContain('claim_shared_device=true');
    expect(await envOf('extended')).toMatch(/^claim_extended.*=true$/m);
    expect((await containerOf('c')).allocatedResourcesStatus).toMatchObject([{ name: 'claim:own' }]);
    expect((await podResources('c')).dynamicResources).toMatchObject([
      { claimName: 'shared', claimResources: [{ driverName, poolName: 'worker-1' }] },
    ]);
    await cluster.kubectl('delete pod extended');
  });

  test('pods keep their devices when the agent restarts, and new pods get devices', async () => {
    const before = [await sampleDeviceOf('a'), await sampleDeviceOf('b')];
    const { containerID } = await containerOf('b');
    await cluster.must('restart', 'worker-1');
    await Promise.all([restartContainer('a'), restartContainer('c')]);
    expect(await sampleDeviceOf('a')).toBe(before[0]);
    expect(await envOf('c')).toContain('claim_shared_device=true');
    expect((await containerOf('b')).containerID).toBe(containerID);

    await cluster.kubectl('delete pod b d');
    expect(await cdiFiles('shared')).toHaveLength(1);
    await apply(sample('e'), claim('second'), claiming('f', 'second'));
    await ready('e', 'f');
    expect(await sampleDeviceOf('e')).toBe(before[1]);
    expect(await envOf('f')).toContain('claim_second_device=true');
    await cluster.kubectl('delete pod e f');
    expect(await cdiFiles('second')).toEqual([]);
  });

  test('while a plugin or driver is absent, its devices are withdrawn and pods wait for it', async () => {
    await cluster.kubectl('delete daemonset sample-device-plugin dra-test-driver --cascade=foreground');
    await allocatable(resourceName, '0');
    await apply(pod('g', { limits: { [resourceName]: 1 } }, { nodeName: 'worker-1' }));
    await event('g', 'its device plugin is not registered');
    await cluster.kubectl('delete pod c --wait=false');
    await event('c', `DRA driver ${driverName} is not registered`);
    expect((await statusOf('c')).phase).toBe('Running');
    await waitFor(
      'the removal of the slices',
      async () => (await cluster.kubectl('get resourceslices -o name')) === '',
    );

    await apply(samplePlugin(), ...draDriver, claim('third'), claiming('h', 'third'));
    await ready('g', 'h');
    await cluster.kubectl('wait pod c --for=delete --timeout=60s');
    expect([await sampleDeviceOf('a'), await sampleDeviceOf('g')].toSorted()).toEqual(['Dev-1', 'Dev-2']);
    expect(await envOf('h')).toContain('claim_third_device=true');
  });

  test('pods get their devices again after all processes of the node have restarted', async () => {
    const before = await sampleDeviceOf('a');
    const files = await cdiFiles('third');
    const stopped = await Promise.all(['a', 'h'].map(containerOf));
    await cluster.must('down');
    // Removes the CDI files, as a reboot would.
    for (const file of files) rmSync(join(cdiDir, file));
    await cluster.up();
    for (const [index, name] of ['a', 'h'].entries()) {
      await waitFor(`a new container of ${name}`, async () => {
        const now = await containerOf(name);
        return now.containerID !== stopped[index]!.containerID && now.ready;
      });
    }
    expect(await sampleDeviceOf('a')).toBe(before);
    expect(await envOf('h')).toContain('claim_third_device=true');
  });

  test('an extended resource that is patched onto the Node becomes allocatable, and pods use it without a plugin', async () => {
    const patch = JSON.stringify({ status: { capacity: { 'example.com/dongle': '3' } } });
    await cluster.kubectl(`patch node worker-1 --subresource=status --type=merge -p ${patch}`);
    await allocatable('example.com/dongle', '3');
    await apply(pod('dongle', { limits: { 'example.com/dongle': 1 } }));
    await ready('dongle');
  });
});
