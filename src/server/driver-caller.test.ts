/**
 * Tests a CSI volume end to end: claim, API, controllers, the agent's port, the driver, and the node's updates to the
 * API. Only pods and networking are left out.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../api/generated/types/core-v1.ts';
import type { CSINode, StorageClass } from '../api/generated/types/storage-v1.ts';
import { resources } from '../api/types.ts';
import { AgentClient } from '../apiserver/streaming/index.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import type { ApiClient } from '../client/types.ts';
import { startControllers } from '../controllers/index.ts';
import { ControllerServiceCapability_RPC_Type as ControllerCan, Identity } from '../gen/csi/v1/csi_pb.ts';
import { addResourceService } from '../grpc-api/index.ts';
import { systemClock } from '../lib/clock.ts';
import { clientCredentials, serverCredentials } from '../lib/grpc/service.ts';
import { silentLogger } from '../lib/logger.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import type { PodObjects } from '../node-agent/pod/env.ts';
import type { WantedPod } from '../node-agent/pod/types.ts';
import { Session } from '../node-agent/session/session.ts';
import { WantedSet } from '../node-agent/session/wanted-set.ts';
import { type StreamingServer, startStreamingServer } from '../node-agent/streaming/index.ts';
import { unmountAll } from '../node-agent/testing/unmount-all.ts';
import { CsiVolumes } from '../node-agent/volumes/csi/index.ts';
import { FakeDriver } from '../node-agent/volumes/csi/testing/fake-driver.ts';
import { KubeletFolder } from '../node-agent/volumes/kubelet-folder.ts';
import { createMounter } from '../node-agent/volumes/mounts.ts';
import { createDiskStorage } from '../node-agent/volumes/pod-storage.ts';
import { agentCertificate, masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { driverCaller } from './driver-caller.ts';

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;
const folder = mkdtempSync(join(tmpdir(), 'trimast-driver-'));
const pki = new PkiDirectory(join(folder, 'pki'));
const kubelet = new KubeletFolder(join(folder, 'kubelet'));
const mounter = createMounter();
const name = 'disks.example.com';
const end = new AbortController();
const eventually = <T>(check: () => T | Promise<T>) => vi.waitFor(check, { timeout: 60_000, interval: 20 });

let client: ApiClient;
let master: grpc.Server;
let session: Session;
let drivers: CsiVolumes;
let port: StreamingServer;
let driver: FakeDriver;
let call: ReturnType<typeof driverCaller>;
let inUse: readonly string[] = [];

beforeAll(async () => {
  if (!canMount) return;
  await pki.init('test');
  await pki.ensure('m1', masterCertificate({ name: 'm1', addresses: ['127.0.0.1'], clusterDomain: 'cluster.local' }));
  await pki.ensure('n1', agentCertificate('n1', ['127.0.0.1']));
  const testApi = await createTestApi({ policy: true });
  client = testApi.client;
  master = new grpc.Server();
  addResourceService(master, testApi.clientFor, silentLogger);
  const masterPort = await new Promise<number>((resolve, reject) =>
    master.bindAsync('127.0.0.1:0', serverCredentials(pki.files('m1')), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  session = new Session({
    nodeName: 'n1',
    masters: [`127.0.0.1:${masterPort}`],
    credentials: clientCredentials(pki.files('n1')),
    wanted: new WantedSet(),
    clock: systemClock,
    logger: silentLogger,
    random: Math.random,
    node: () => ({}) as never,
    podStatuses: () => [],
    onChanges: () => undefined,
  });
  drivers = new CsiVolumes({
    nodeName: 'n1',
    folder: kubelet,
    mounter,
    cluster: async () => ({ api: session.api, issueToken: (ask) => session.issueToken(ask) }),
    onVolumesInUse: async (names) => {
      inUse = names;
    },
    clock: systemClock,
    logger: silentLogger,
  });
  await drivers.start();
  port = await startStreamingServer({
    address: '127.0.0.1',
    port: 0,
    certificates: new ReloadingCertificates(pki.files('n1')),
    pods: { hollow: false, findPod: () => undefined, findContainer: () => undefined, subscribe: () => () => undefined },
    driver: (one) => drivers.driver(one),
    containerd: undefined,
    logger: silentLogger,
  });
  const status: Node['status'] = {
    addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
    daemonEndpoints: { kubeletEndpoint: { Port: port.port } },
    conditions: [{ type: 'Ready', status: 'True' }],
  };
  const node = await client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' } });
  await client.update(resources.nodes, { ...node, status }, 'status');
  driver = new FakeDriver({
    name,
    nodeId: 'one',
    root: join(folder, 'storage'),
    segments: { 'example.com/rack': 'r1' },
    controllerCan: [ControllerCan.CREATE_DELETE_VOLUME, ControllerCan.PUBLISH_UNPUBLISH_VOLUME],
  });
  await driver.start(kubelet.registrations);
  const agents = new AgentClient(new ReloadingCertificates(pki.files('m1')));
  call = driverCaller({ agents, findNode: (one) => client.get<Node>(resources.nodes, { name: one }) });
});
afterAll(async () => {
  end.abort();
  await port?.close();
  drivers?.stop();
  driver?.stop();
  session?.stop();
  master?.forceShutdown();
  // The directory's mounts are shared, so they are briefly busy when another process copies the host's mount namespace.
  await eventually(async () => {
    await unmountAll(mounter, folder);
  });
  rmSync(folder, { recursive: true });
});

test.skipIf(!canMount)('a node registers its CSI drivers, and masters reach them through its port', async () => {
  await eventually(async () => {
    const { spec } = await client.get<CSINode>(resources.csiNodes, { name: 'n1' });
    expect(spec.drivers).toMatchObject([{ name, nodeID: 'one' }]);
  });
  const to = { node: 'n1', driver: name };
  await expect(call(to, Identity.method.getPluginInfo, {})).resolves.toMatchObject({ name });
  driver.failures.set('probe', { code: grpc.status.FAILED_PRECONDITION, details: 'Größe\nunbekannt' });
  await expect(call(to, Identity.method.probe, {})).rejects.toMatchObject({ code: 9, details: 'Größe\nunbekannt' });
  await expect(call({ ...to, driver: 'other' }, Identity.method.probe, {})).rejects.toMatchObject({
    reason: 'ServiceUnavailable',
    message: 'driver name other not found in the list of registered CSI drivers',
  });
});

test.skipIf(!canMount)('a claim is provisioned, attached and mounted, and then fully cleaned up', async () => {
  const network = { podCidr: '10.9.0.0/16', nodeCidrMaskSize: 24, serviceCidr: '10.8.0.0/16', clusterDomain: 'x' };
  const nodeLifecycle = { lastSeen: async (nodes: readonly string[]) => nodes.map(() => 0) };
  const context = { client, term: 1, signal: end.signal };
  await startControllers(context, { callDriver: call, network, nodeLifecycle, caPem: '' }, silentLogger);
  const storageClass: StorageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'made' },
    provisioner: name,
  };
  const key = { namespace: 'default', name: 'data' };
  const claim: PersistentVolumeClaim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: key,
    spec: { storageClassName: 'made', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  };
  await client.create(resources.storageClasses, storageClass);
  await client.create(resources.persistentVolumeClaims, claim);
  const bound = await eventually(async () => {
    const found = await client.get<PersistentVolumeClaim>(resources.persistentVolumeClaims, key);
    expect(found.status?.phase).toBe('Bound');
    return found;
  });
  const volume = await client.get<PersistentVolume>(resources.persistentVolumes, { name: bound.spec!.volumeName! });
  const pod = await client.create<Pod>(resources.pods, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'default', name: 'web' },
    spec: {
      nodeName: 'n1',
      automountServiceAccountToken: false,
      containers: [{ name: 'app', image: 'app', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
    },
  });
  const storage = createDiskStorage({
    root: join(folder, 'pods'),
    memoryRoot: join(folder, 'secrets'),
    logsRoot: join(folder, 'logs'),
    clusterDomain: 'cluster.local',
    mounter,
    drivers,
  });
  const wanted = pod as WantedPod;
  const objects = { claim: () => bound, volumeOfClaim: () => volume } as unknown as PodObjects;
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  await storage.prepare(wanted, { pod: wanted, podIps: [], hostIp: '', nodeName: 'n1', allocatable }, objects);
  writeFileSync(join(folder, 'pods', wanted.metadata.uid, 'volumes/data/file'), 'written');
  const { volumeHandle } = volume.spec!.csi!;
  expect(readFileSync(join(driver.folderOf(volumeHandle), 'file'), 'utf8')).toBe('written');
  expect(inUse).toEqual([`kubernetes.io/csi/${name}^${volumeHandle}`]);
  await storage.remove(wanted.metadata);
  await client.delete(resources.pods, { namespace: 'default', name: 'web' }, { gracePeriodSeconds: 0 });
  await client.delete(resources.persistentVolumeClaims, key);
  await eventually(async () => expect((await client.list(resources.persistentVolumes)).items).toEqual([]));
  expect(driver.calls.map(({ method }) => method)).toEqual([
    'createVolume',
    'controllerPublishVolume',
    'nodeStageVolume',
    'nodePublishVolume',
    'nodeUnpublishVolume',
    'nodeUnstageVolume',
    'controllerUnpublishVolume',
    'deleteVolume',
  ]);
});
