/**
 * Runs Kubernetes' mock CSI driver with and without the stock sidecars, through claims, pods, expansion, clones and
 * snapshots. Each driver call must occur once, in the order of the CSI specification.
 *
 * The tests run only if TRIMAST_SIDECARS names a directory with:
 *
 * - Static builds of `csi-provisioner`, `csi-attacher`, `csi-resizer`, `csi-snapshotter` and
 *   `csi-node-driver-registrar` from the Kubernetes project.
 * - `mock-driver`, a static `main` around the package `test/e2e/storage/drivers/csi-test/mock/service` of the Go module
 *   k8s.io/kubernetes. It takes `--drivername` and `--endpoint`, and prints each call as a JSON line with `method`,
 *   `request`, `answer` and `error`.
 * - `rbac/`, with the YAML files that ship with the sidecars.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Event, PersistentVolume } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { loadProgram } from '../support/program-image.ts';

const programs = process.env.TRIMAST_SIDECARS;
const limitMs = 180_000;
const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const apply = (...items: object[]) => kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const imageOf = (program: string) => `sidecars.example.com/${program}:1`;

/** For each sidecar, the service account that its YAML creates, and its arguments. */
const sidecars = [
  { program: 'csi-provisioner', account: 'csi-provisioner', args: ['--extra-create-metadata'] },
  { program: 'csi-attacher', account: 'csi-attacher', args: [] },
  { program: 'csi-resizer', account: 'csi-resizer', args: [] },
  { program: 'csi-snapshotter', account: 'csi-snapshotter', args: [] },
];
const leases = (driver: string) => {
  const name = driver.replaceAll('.', '-');
  return [name, `external-attacher-leader-${name}`, `external-resizer-${name}`, `external-snapshotter-leader-${name}`];
};

const hostPath = (name: string, path: string, type = 'DirectoryOrCreate') => ({ name, hostPath: { path, type } });
const folder = (name: string, mountPath: string) => ({ name, mountPath });

function deployment(name: string, spec: object): object {
  const labels = { app: name };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** Returns a Deployment of the driver and its node registrar. */
function driverOf(driver: string): object {
  const plugin = `/var/lib/kubelet/plugins/${driver}`;
  const inPods = ['/var/lib/kubelet/pods', '/var/lib/kubelet/plugins/kubernetes.io/csi'];
  return deployment(driver, {
    containers: [
      {
        name: 'registrar',
        image: imageOf('csi-node-driver-registrar'),
        args: ['--csi-address=/csi/csi.sock', `--kubelet-registration-path=${plugin}/csi.sock`],
        securityContext: { privileged: true },
        volumeMounts: [folder('socket', '/csi'), folder('registration', '/registration')],
      },
      {
        name: 'driver',
        image: imageOf('mock-driver'),
        args: [`--drivername=${driver}`, '--endpoint=/csi/csi.sock'],
        securityContext: { privileged: true },
        volumeMounts: [folder('socket', '/csi'), ...inPods.map((path, i) => folder(`shown-${i}`, path))],
      },
    ],
    volumes: [
      hostPath('socket', plugin),
      hostPath('registration', '/var/lib/kubelet/plugins_registry', 'Directory'),
      ...inPods.map((path, i) => hostPath(`shown-${i}`, path)),
    ],
  });
}

const sidecarsOf = (driver: string) =>
  sidecars.map(({ program, account, args }) =>
    deployment(program, {
      serviceAccountName: account,
      containers: [
        {
          name: 'main',
          image: imageOf(program),
          args: ['--csi-address=/csi/csi.sock', '--leader-election', ...args],
          env: [
            { name: 'NAMESPACE', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
            { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
          ],
          securityContext: { privileged: true },
          volumeMounts: [folder('socket', '/csi')],
        },
      ],
      volumes: [hostPath('socket', `/var/lib/kubelet/plugins/${driver}`)],
    }),
  );

const claim = (name: string, storageClassName: string, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { storageClassName, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...more },
});

const pod = (name: string, claimName: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sleep', 'infinity'],
        volumeMounts: [folder('data', '/data')],
      },
    ],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
  },
});

type Names = [string, string, string];

interface Call {
  readonly method: string;
  readonly error: string;
  readonly request: { volume_id?: string; source_volume_id?: string; snapshot_id?: string };
  readonly answer?: { volume?: { volume_id: string }; snapshot?: { snapshot_id: string } };
}

/** Matches read-only calls. */
const isQuestion = /^(Get|Probe|List|Validate|NodeGet|ControllerGet)/;

async function callsOf(driver: string): Promise<Call[]> {
  const log = await kubectl(`logs deploy/${driver} -c driver`);
  const lines = log.split('\n').filter((line) => line.startsWith('{'));
  return lines.map((line): Call => JSON.parse(line)).filter(({ method }) => !isQuestion.test(method));
}

async function callsAbout(driver: string, volume: string): Promise<string[]> {
  const calls = await callsOf(driver);
  const isMeant = ({ request, answer }: Call) =>
    [request.volume_id, request.source_volume_id, answer?.volume?.volume_id].includes(volume);
  return calls.filter(isMeant).map(({ method, error }) => (error === '' ? method : `${method}: ${error}`));
}

/** Resolves to the driver's ID for the snapshot. */
async function takeSnapshot(driver: string, name: string): Promise<string> {
  const apiVersion = 'snapshot.storage.k8s.io/v1';
  await apply(
    { apiVersion, kind: 'VolumeSnapshotClass', metadata: { name: driver }, driver, deletionPolicy: 'Delete' },
    {
      apiVersion,
      kind: 'VolumeSnapshot',
      metadata: { name },
      spec: { volumeSnapshotClassName: driver, source: { persistentVolumeClaimName: name } },
    },
  );
  await kubectl(`wait --for=jsonpath={.status.readyToUse}=true volumesnapshot/${name} --timeout=180s`);
  const content = await kubectl(`get volumesnapshot ${name} -o jsonpath={.status.boundVolumeSnapshotContentName}`);
  return kubectl(`get volumesnapshotcontent ${content} -o jsonpath={.status.snapshotHandle}`);
}

const handleOf = async (name: string) => {
  const volume = await kubectl(`get pvc ${name} -o jsonpath={.spec.volumeName}`);
  return kubectl(`get pv ${volume} -o jsonpath={.spec.csi.volumeHandle}`);
};

async function load(...names: string[]): Promise<void> {
  for (const program of names) await loadProgram(cluster, join(programs!, program), imageOf(program));
}

beforeAll(async () => {
  if (programs === undefined) return;
  await cluster.up('--masters', '1', '--workers', '1');
  await load('mock-driver', 'csi-node-driver-registrar');
});
afterAll(async () => {
  if (programs !== undefined) await cluster.destroy();
});

describe.skipIf(programs === undefined).each([
  { driver: 'alone.example.com', hasSidecars: false },
  { driver: 'stock.example.com', hasSidecars: true },
])('$driver, with sidecars: $hasSidecars', ({ driver, hasSidecars }) => {
  test('the driver registers on its node, and any sidecars acquire their leases', async () => {
    await apply(
      { apiVersion: 'storage.k8s.io/v1', kind: 'CSIDriver', metadata: { name: driver }, spec: {} },
      {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'StorageClass',
        metadata: { name: driver },
        provisioner: driver,
        allowVolumeExpansion: true,
      },
      driverOf(driver),
    );
    await kubectl(`rollout status deploy/${driver} --timeout=120s`);
    const known = async () => (await kubectl('get csinodes -o jsonpath={.items[*].spec.drivers[*].name}')).split(' ');
    await waitFor('the driver is registered', async () => (await known()).includes(driver), limitMs);
    if (!hasSidecars) return;
    const rbac = join(programs!, 'rbac');
    expect(existsSync(rbac)).toBe(true);
    for (const file of readdirSync(rbac)) await kubectl(`apply -f ${join(rbac, file)}`);
    await load(...sidecars.map(({ program }) => program));
    await apply(...sidecarsOf(driver));
    const held = async () => (await kubectl('get leases -o jsonpath={.items[*].metadata.name}')).split(' ');
    await waitFor(
      'each sidecar leads',
      async () => {
        const names = await held();
        return leases(driver).every((name) => names.includes(name));
      },
      limitMs,
    );
  });

  test('a volume is created, attached, staged, published, expanded, cloned and snapshotted, then torn down in reverse order', async () => {
    const [data, copy, restored] = ['data', 'copy', 'restored'].map((name) => `${name}-${hasSidecars}`) as Names;
    await apply(claim(data, driver), pod(data, data));
    await kubectl(`wait --for=condition=Ready pod/${data} --timeout=180s`);
    const volume = await handleOf(data);
    await kubectl(`patch pvc ${data} -p {"spec":{"resources":{"requests":{"storage":"2Gi"}}}}`);
    await kubectl(`wait --for=jsonpath={.status.capacity.storage}=2Gi pvc/${data} --timeout=180s`);
    const size = { resources: { requests: { storage: '2Gi' } } };
    await apply(claim(copy, driver, { ...size, dataSource: { kind: 'PersistentVolumeClaim', name: data } }));
    await kubectl(`wait --for=jsonpath={.status.phase}=Bound pvc/${copy} --timeout=180s`);
    const copied = await handleOf(copy);
    const snapshot = await takeSnapshot(driver, data);
    const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: data };
    await apply(claim(restored, driver, { ...size, dataSource }));
    await kubectl(`wait --for=jsonpath={.status.phase}=Bound pvc/${restored} --timeout=180s`);
    await kubectl(`delete volumesnapshot ${data} --timeout=180s`);
    await kubectl(`delete pod/${data} pvc/${data} pvc/${copy} pvc/${restored} --timeout=180s`);
    const volumes = async () => (await cluster.json<{ items: PersistentVolume[] }>('get pv')).items;
    await waitFor('the volumes are deleted', async () => (await volumes()).length === 0, limitMs);
    expect(await callsAbout(driver, volume)).toEqual([
      'CreateVolume',
      'ControllerPublishVolume',
      'NodeStageVolume',
      'NodePublishVolume',
      'ControllerExpandVolume',
      'NodeExpandVolume',
      'CreateSnapshot',
      'NodeUnpublishVolume',
      'NodeUnstageVolume',
      'ControllerUnpublishVolume',
      'DeleteVolume',
    ]);
    expect(await callsAbout(driver, copied)).toEqual(['CreateVolume', 'DeleteVolume']);
    const ended = (await callsOf(driver)).filter(({ method }) => method === 'DeleteSnapshot');
    expect(ended.map(({ request }) => request.snapshot_id)).toEqual([snapshot]);
    const { items } = await cluster.json<{ items: Event[] }>(`get events --field-selector involvedObject.name=${data}`);
    const makers = items
      .filter(({ reason }) => reason === 'ProvisioningSucceeded')
      .map(({ source }) => source?.component);
    expect(makers.map((maker) => maker !== 'volume-provisioner')).toEqual([hasSidecars]);
  });
});
