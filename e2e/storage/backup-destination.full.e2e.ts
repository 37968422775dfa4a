/**
 * Tests state and volume backups in one bucket of a real S3 server (TLS, private CA): changing the access keys, and
 * rehearsing a restore in a second cluster.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createServiceAccountKey } from '../../src/pki/service-account-key.ts';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { s3Endpoint, s3Keys, startSeaweed } from '../support/seaweedfs.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-backup-destination-'));
const place = 's3://backups/prod';
const { AWS_ACCESS_KEY_ID: firstId, AWS_SECRET_ACCESS_KEY: secret } = s3Keys;
const identities = {
  second: ['Admin'],
  limited: ['Read', 'Write', 'List'].map((action) => `${action}:backups/prod/volumes/*`),
};
const timeoutMs = 600_000;
let machines: MachineSet;
let stopSeaweed: (() => Promise<void>) | undefined;
let keysFile: string;

const script = 'cat /data/file || { echo kept >/data/file; sync; echo written; }; exec sleep 100000';
const labels = { app: 'db' };
const container = {
  ...{ name: 'c', image: 'trimast.local/busybox:latest', command: ['sh', '-c', script] },
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
};
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '32Mi' } } };
const workload = {
  ...{ apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' } },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { hostNetwork: true, containers: [container] } },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  },
};

const on = (name: string) => ({
  must: (line: string) => machines.get(name).must(...trimastCommand, ...line.split(' ')),
  async run(line: string, ...environment: string[]) {
    const { code, stdout, stderr } = await machines
      .get(name)
      .run('env', ...environment, ...trimastCommand, ...line.split(' '));
    return { code, text: stdout + stderr };
  },
});
const [production, rehearsal] = [on('m1'), on('n1')];
const writeKeys = (machine: string, id: string) =>
  machines.get(machine).writeFile(`/root/${id}`, `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=${secret}\n`);
const volumeKeyId = async () => /AWS_ACCESS_KEY_ID='(.*)'/.exec(await production.must('volume backup env'))?.[1];

/**
 * A script that runs its arguments, an `init --from-backup` command, and kills that command once the state is restored.
 * It detects this by the removal of the field `found` from `master.json`.
 */
const killOnceRestored = `"$@" >/dev/null 2>&1 &
until grep -qs clusterId /etc/trimast/master.json && ! grep -q '"found"' /etc/trimast/master.json; do
  kill -0 $! || exit 1
  sleep 0.05
done
kill -9 $!`;

/** Lists every object in the bucket, with its time, ETag and size. */
async function listBucket(): Promise<string[]> {
  const curl = [
    'curl',
    '-sfm30',
    '--noproxy',
    '*',
    '--aws-sigv4',
    'aws:amz:us-east-1:s3',
    '--user',
    `${firstId}:${secret}`,
  ];
  const { stdout } = await machines.client(
    ...curl,
    '--cacert',
    `${folder}/s3/ca.crt`,
    `${s3Endpoint}/backups?list-type=2`,
  );
  return stdout.match(/<Contents>.*?<\/Contents>/g) ?? [];
}

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['restic']);
  machines = await MachineSet.create(join(folder, 'set'), { names: ['m1', 'n1'], root, hostFolders: [repository] });
  stopSeaweed = await startSeaweed(machines, join(folder, 's3'), 'backups', identities);
}, timeoutMs);
afterAll(async () => {
  await stopSeaweed?.();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test(
  '"volume backup enable" works with S3 keys from the environment and the cluster\'s endpoint and CA, and warns that the keys reach the state backups',
  async () => {
    const machine = machines.get('m1');
    await machine.writeFile('/root/ca.crt', readFileSync(join(folder, 's3/ca.crt'), 'utf8'));
    await machine.writeFile('/root/db.json', JSON.stringify(workload));
    for (const id of ['second', 'limited', 'wrong']) await writeKeys('m1', id);
    const keys = Object.entries(s3Keys).map(([name, value]) => `${name}=${value}`);
    const init = `init --worker --addons none --backup-to ${place} --s3-endpoint ${s3Endpoint}`;
    expect(await production.run(init, ...keys, 'AWS_CA_BUNDLE=/root/ca.crt')).toMatchObject({ code: 0 });
    await production.must('apply -f /root/db.json');
    const enabled = await production.run('volume backup enable', ...keys);
    expect(enabled).toEqual({ code: 0, text: expect.stringContaining('also reach the state backups') });
    await waitFor('the pod', async () => (await production.must('logs db-0')).includes('written'), 180_000);
  },
  timeoutMs,
);

test(
  'volume backups follow a change of the shared S3 keys, and can be given their own limited keys',
  async () => {
    await production.must('config set backup.s3.credentials=@/root/second');
    await waitFor('the new keys', async () => (await volumeKeyId()) === 'second', 90_000);
    const limited = await production.run('volume backup enable --s3-credentials /root/limited');
    expect(limited).toEqual({ code: 0, text: expect.not.stringContaining('Warning') });
  },
  timeoutMs,
);

test(
  'wrong S3 keys or a wrong repository password do not replace the working settings',
  async () => {
    const wrong = await production.run('volume backup enable --s3-credentials /root/wrong');
    expect(wrong).toEqual({ code: 1, text: expect.stringContaining('nothing was changed') });
    const password = await production.run('volume backup enable --password-file /root/wrong');
    expect(password).toEqual({ code: 1, text: expect.stringContaining('The previous settings are back in use') });
    expect(await volumeKeyId()).toBe('limited');
    await waitFor('the repository', async () => !(await production.must('status')).includes('repository:'), 90_000);
    await production.must('volume backup create -A');
    expect((await production.run('doctor')).text).toMatch(/ok +backups +1 of 1 claims have a volume backup/);
  },
  timeoutMs,
);

test(
  'after an encryption key change, status asks for a new export of the keys, and the old keys file cannot open new backups',
  async () => {
    const machine = machines.get('m1');
    await machines.get('n1').writeFile('/root/old.keys', await production.must('backup keys -'));
    const file = '/etc/trimast/pki/service-account.key';
    await machine.writeFile(file, createServiceAccountKey() + (await machine.readFile(file)));
    expect((await production.run('encryption rotate')).text).toContain('cannot decrypt new state backups');
    expect(await production.must('status')).toContain('cannot decrypt new state backups');
    const keyCount = async () => JSON.parse(await production.must('encryption status -o json')).dataKeys.length;
    await waitFor('one data key', async () => (await keyCount()) === 1, 120_000);
    keysFile = await production.must('backup keys -');
    expect(await production.must('status')).not.toContain('cannot decrypt');
    await production.must('backup create');
    const refused = await rehearsal.run(`init --from-backup ${place} --keys /root/old.keys --no-backup`);
    expect(refused).toEqual({ code: 1, text: expect.stringContaining('the key for them is missing') });
  },
  timeoutMs,
);

test(
  'an interrupted restore rehearsal with write credentials restores the data and leaves the production bucket unchanged',
  async () => {
    await machines.get('m1').powerOff();
    const before = await listBucket();
    expect(before.join()).toMatch(/\.backup<.*volumes\/snapshots/);
    await machines.get('n1').writeFile('/root/cluster.keys', keysFile);
    await writeKeys('n1', firstId);
    const source = `--from-backup ${place} --keys /root/cluster.keys --s3-credentials /root/${firstId}`;
    const init = `init ${source} --worker --no-backup`;
    await machines.get('n1').must('sh', '-c', killOnceRestored, 'sh', ...trimastCommand, ...init.split(' '));
    const resumed = await rehearsal.must(init);
    expect(resumed).toContain("the backup's state is already in place");
    expect(resumed).toContain('Volume backups are off');
    expect(await rehearsal.must('volume backup env')).toContain(firstId);
    await rehearsal.must('volume backup restore -A --yes');
    await waitFor('the data', async () => (await rehearsal.must('logs db-0')).includes('kept'), 180_000);
    await rehearsal.must('backup create');
    // Even enabling backups must not write to the bucket.
    const enabled = await rehearsal.run('volume backup enable --keep 1');
    expect(enabled).toEqual({ code: 0, text: expect.stringContaining('only reads') });
    expect((await rehearsal.run('volume backup create -A')).code).toBe(1);
    expect(await listBucket()).toEqual(before);
  },
  timeoutMs,
);
