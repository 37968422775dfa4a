/**
 * Destroys all machines, and restores the cluster and PostgreSQL from the keys file and a bucket on a real S3 server
 * (TLS, private CA).
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { makePostgresImage, postgresFolder, postgresImage, postgresUser } from '../support/postgres/image.ts';
import { query, SteadyWriter, type SteadyWriterOptions } from '../support/postgres/steady-writer.ts';
import { s3Endpoint, s3Keys, startSeaweed } from '../support/seaweedfs.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-volume-disaster-'));
const shared = join(folder, 'shared');
const place = 's3://backups/prod';
let machines: MachineSet;
let stopSeaweed: (() => Promise<void>) | undefined;
let writer: SteadyWriter | undefined;
let keysFile: string;
let resticEnv: string;
/** The rows that were committed before the backup began. */
let rows: number[];

const start = `if [ ! -s /data/db/begun ]; then
  initdb -D /data/db -U postgres -A trust --no-locale -E UTF8 || exit 1
  echo 'host all all all trust' >>/data/db/pg_hba.conf; echo yes >/data/db/begun
fi
exec postgres -D /data/db -c listen_addresses='*' -c unix_socket_directories=/tmp`;
const labels = { app: 'db' };
const container = {
  ...{ name: 'postgres', image: postgresImage, imagePullPolicy: 'Never', command: ['sh', '-c', start] },
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
};
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '256Mi' } } };
const securityContext = { runAsUser: postgresUser, runAsGroup: postgresUser };
const database = {
  ...{ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' } },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { hostNetwork: true, securityContext, containers: [container] } },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  },
};

const trimast = (name: string, ...args: string[]) => machines.get(name).must(...trimastCommand, ...args);
/** Imports the PostgreSQL image directly, because these machines cannot reach a public registry. */
const importImage = (name: string) =>
  machines
    .get(name)
    .must('ctr', '-a', '/run/trimast/containerd.sock', '-n', 'k8s.io', 'images', 'import', `${shared}/postgres.tar`);

/** Waits until PostgreSQL answers, and returns the options for connecting to it. */
function reachDatabase(master: string): Promise<SteadyWriterOptions> {
  const probe = async () => {
    const pod: Pod = JSON.parse(await trimast(master, 'get', 'pod', 'db-0', '-o', 'json'));
    const { address, networkNamespace } = machines.get(pod.spec!.nodeName!);
    const options = { folder: postgresFolder()!, host: address, pid: Number(networkNamespace.split('/')[2]) };
    await query(options, 'select 1');
    return options;
  };
  return waitFor('PostgreSQL', probe, 240_000);
}

/** Destroys all machines and recovers with the commands from the manual. */
async function recover(first: string, ...workers: string[]): Promise<void> {
  await Promise.all(machines.machines.map((machine) => machine.burn()));
  for (const name of [first, ...workers]) await machines.get(name).powerOn();
  await machines.get(first).writeFile('/root/cluster.keys', keysFile);
  const output = await trimast(first, 'init', '--from-backup', place, '--keys', '/root/cluster.keys', '--worker');
  const line = /trimast (join \S+ --token worker\..*)/.exec(output)![1]!.trim().split(' ');
  for (const name of workers) await trimast(name, ...line);
  await Promise.all([first, ...workers].map(importImage));
  expect(await trimast(first, 'volume', 'backup', 'restore', '-A', '--yes')).toContain('Succeeded: restored backup');
  const stored = new Set((await query(await reachDatabase(first), 'select n from log')).map(Number));
  expect(rows.filter((row) => !stored.has(row))).toEqual([]);
}

beforeAll(async () => {
  await buildProgram();
  mkdirSync(shared);
  makePostgresImage(postgresFolder()!, shared);
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['restic']);
  const names = ['m1', 'n1', 'n2'];
  machines = await MachineSet.create(join(folder, 'set'), { names, root, hostFolders: [repository, shared] });
  stopSeaweed = await startSeaweed(machines, join(folder, 's3'), 'backups');
}, 400_000);
afterAll(async () => {
  writer?.stop();
  await stopSeaweed?.();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test('two commands enable state and volume backups, and a database is backed up while it commits', async () => {
  const first = machines.get('m1');
  const credentials = Object.entries(s3Keys).map(([name, value]) => `${name}=${value}\n`);
  await first.writeFile('/root/s3-ca.crt', readFileSync(join(folder, 's3/ca.crt'), 'utf8'));
  await first.writeFile('/root/s3', `${credentials.join('')}AWS_CA_BUNDLE=/root/s3-ca.crt\n`);
  await trimast(
    'm1',
    'init',
    '--worker',
    '--backup-to',
    place,
    '--s3-endpoint',
    s3Endpoint,
    '--s3-credentials',
    '/root/s3',
  );
  await importImage('m1');
  await first.writeFile('/root/db.json', JSON.stringify(database));
  await trimast('m1', 'apply', '-f', '/root/db.json');
  writer = new SteadyWriter(await reachDatabase('m1'), 1);
  await trimast('m1', 'volume', 'backup', 'enable');
  await waitFor('commits', async () => writer!.acknowledged.length > 50);
  rows = [...writer.acknowledged];
  await trimast('m1', 'volume', 'backup', 'create', '-A');
  writer.stop();
  keysFile = await trimast('m1', 'backup', 'keys', '-');
}, 600_000);

test('after all machines are destroyed, two commands restore every backed-up row on a new machine with the old name', async () => {
  await recover('m1');
}, 600_000);

test('three commands restore the cluster on two machines with new names and addresses, and backups continue', async () => {
  await recover('n1', 'n2');
  await trimast('n1', 'volume', 'backup', 'create', '-A');
  resticEnv = await trimast('n1', 'volume', 'backup', 'env');
}, 600_000);

test('stock restic checks the bucket and restores the files without Trimast', async () => {
  await Promise.all(machines.machines.map((machine) => machine.burn()));
  for (const [index, restic] of ['restic', process.env.TRIMAST_NEW_RESTIC].filter(Boolean).entries()) {
    const target = join(folder, `files-${index}`);
    // Removes all repository locks first, because the destroyed machines may have left one.
    const script = `${resticEnv}\n$1 unlock --remove-all; $1 check --read-data
      $1 restore latest --host default/data-db-0 --target "$2"`;
    const command = `${restic} --no-cache --cacert ${folder}/s3/ca.crt`;
    const { code, stdout, stderr } = await machines.client('sh', '-ec', script, 'sh', command, target);
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('no errors were found');
    expect(readFileSync(join(target, 'volume/db/begun'), 'utf8')).toBe('yes\n');
  }
}, 300_000);
