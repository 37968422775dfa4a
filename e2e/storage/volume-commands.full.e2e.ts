/** Tests the `trimast volume` commands as a volume's owner uses them, including after the loss of a node. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);
const volume = (args: string) => cluster.must('volume', ...args.split(' '));

const claimSpec = (volumeMode = 'Filesystem') => ({
  accessModes: ['ReadWriteOnce'],
  resources: { requests: { storage: '64Mi' } },
  volumeMode,
});
const container = (use: object) => ({
  name: 'main',
  image: 'trimast.local/busybox',
  command: ['sleep', 'infinity'],
  ...use,
});
const mounted = container({ volumeMounts: [{ name: 'data', mountPath: '/data' }] });

const set = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db' },
  spec: {
    serviceName: 'db',
    selector: { matchLabels: { app: 'db' } },
    template: {
      metadata: { labels: { app: 'db' } },
      spec: { terminationGracePeriodSeconds: 1, containers: [mounted] },
    },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec() }],
  },
};
const apply = (...items: object[]) => kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const pod = (name: string) => cluster.json<Pod>(`get pod ${name}`);
const isRunning = (name: string) => kubectl(`wait --for=condition=Ready pod/${name} --timeout=180s`);

beforeAll(() => cluster.up('--masters', '1', '--workers', '2', '--node-grace-seconds', '5'));
afterAll(() => cluster.destroy());

test('a volume is listed, explained, snapshotted and restored', async () => {
  await apply(set);
  await waitFor('the pod', async () => (await kubectl('get pods')).includes('db-0'));
  await isRunning('db-0');
  await kubectl('exec -i db-0 -- dd of=/data/file', 'old\n');
  const said = await volume('snapshot data-db-0 --name monday');
  expect(said).toContain('volumesnapshot/monday is there');
  const node = (await pod('db-0')).spec!.nodeName!;
  const table = await volume('list');
  expect(table).toMatch(new RegExp(`data-db-0 +64Mi +\\S*\\d\\S* +${node} +db-0 +local +Bound +\\d+s ago`));
  const [row] = JSON.parse(await volume('list -o json'));
  expect(row).toMatchObject({ claim: 'data-db-0', pods: ['db-0'], newestSnapshot: { name: 'monday' } });
  expect(await volume('explain data-db-0')).toContain(`lies on the disk of node ${node}`);
  await volume('restore monday again');
  expect(await volume('explain again')).toContain('It gets its volume as soon as a pod uses it');
  const reader = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'reader' },
    spec: { containers: [mounted], volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'again' } }] },
  };
  await apply(reader);
  await isRunning('reader');
  expect(await kubectl('exec reader -- cat /data/file')).toBe('old\n');
  await kubectl('delete pod/reader pvc/again --grace-period=1 --timeout=120s');
});

test('a pod gets a block volume as a raw device', async () => {
  const device = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'device' },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [container({ volumeDevices: [{ name: 'data', devicePath: '/dev/data' }] })],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'device' } }],
    },
  };
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'device' },
    spec: claimSpec('Block'),
  };
  await apply(claim, device);
  await isRunning('device');
  await kubectl('exec -i device -- dd of=/dev/data conv=fsync', 'raw\n');
  await kubectl('delete pod device --timeout=120s');
  await apply(device);
  await isRunning('device');
  expect(await kubectl('exec device -- head -c 4 /dev/data')).toBe('raw\n');
  await kubectl('delete pod/device pvc/device --timeout=120s');
});

test('give-up abandons the volumes of a lost node, and the StatefulSet continues on another node', async () => {
  const lost = (await pod('db-0')).spec!.nodeName!;
  const early = await cluster.trimast('volume', 'give-up', lost, '--yes');
  expect([early.code, early.stderr]).toEqual([1, expect.stringContaining(`node "${lost}" is reachable`)]);
  await cluster.must('stop', lost);
  const isSilent = async () => {
    const { status } = await cluster.json<Node>(`get node ${lost}`);
    return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is !== 'True');
  };
  await waitFor('the node is missed', isSilent, 120_000);
  expect(await volume('explain data-db-0')).toContain(`"trimast volume give-up ${lost}"`);
  // There is no terminal to confirm on, so nothing is deleted.
  const asked = await cluster.trimast('volume', 'give-up', lost);
  expect(asked.stdout).toMatch(
    new RegExp(`On the disks of node "${lost}" lie:[\\s\\S]*data-db-0[\\s\\S]*snapshot default/monday`),
  );
  expect(asked.code).toBe(2);
  expect(await volume(`give-up ${lost} --yes`)).toContain('default/data-db-0');
  await waitFor(
    'the pod runs elsewhere',
    async () => {
      const found = await pod('db-0');
      return found.spec?.nodeName !== lost && found.status?.phase === 'Running';
    },
    180_000,
  );
  expect(await kubectl('get vs,vsc -o name')).toBe('');
  expect((await kubectl('get pv -o name')).trim().split('\n')).toHaveLength(1);
});
