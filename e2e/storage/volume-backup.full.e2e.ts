/**
 * Tests volume backups to a directory, restores and moves: the data that they preserve, and the cases that they refuse.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { VolumeApp } from '../support/volume-app.ts';

const cluster = new Cluster();
const place = join(cluster.dir, 'place');
const backup = (...args: string[]) => cluster.must('volume', 'backup', ...args);
const refusal = async (...args: string[]) => {
  const { code, stdout, stderr } = await cluster.trimast('volume', ...args);
  expect(code, stdout).not.toBe(0);
  return stdout + stderr;
};
const otherThan = (node: string) => (node === 'worker-1' ? 'worker-2' : 'worker-1');

const env = {
  TRIMAST_BACKUP_PRE_HOOK: 'test ! -e /tmp/refuse || { echo busy >&2; exit 3; }; echo dumped >/data/dump',
  TRIMAST_BACKUP_POST_HOOK: '["rm", "-f", "/data/dump"]',
};
const files = new VolumeApp(cluster, 'files', { namespace: 'shop', env });
const device = new VolumeApp(cluster, 'device', { isBlock: true, size: '32Mi' });

/** Runs the script on this host in the volume's root, because busybox has no tools for extended attributes. */
async function inVolume(app: VolumeApp, script: string): Promise<string> {
  const { node, id } = await app.volume();
  const pid = String((await cluster.members()).find(({ name }) => name === node)!.pid);
  const enter = `cd "$(findmnt -nfo TARGET "$(losetup -nO NAME,BACK-FILE | grep /$1/image | cut -d' ' -f1)")"`;
  const command = ['-t', pid, '-m', 'sh', '-ec', `${enter}; test -e is-volume; ${script}`, 'sh', id];
  return execFileSync('nsenter', command, { encoding: 'latin1' });
}
const fill = String.raw`
mkdir -p deep/empty; echo secret >deep/own; chown 70:71 deep/own; chmod 4640 deep/own; ln deep/own hard
echo old >"$(printf 'caf\351')"; ln -s /etc/passwd link; mkfifo fifo; truncate -s 20M sparse; echo end >>sparse
python3 -c 'import os; os.setxattr("deep/own", "user.note", b"\xff\x00x"); os.setxattr(".", "user.root", b"r")'
touch -d 2001-02-03 deep/own; chown 70:70 .; chmod 2750 .`;
const describeFiles = String.raw`
find . -name dump -prune -o -type d -printf '%p %m %U:%G\n' -o -printf '%p %y %m %U:%G %n %s %l %Ts\n' | sort
cat deep/own caf* sparse | sha256sum
python3 -c 'import os; print(os.getxattr("deep/own", "user.note"), os.getxattr(".", "user.root"))'`;
let original: string;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '2');
  await cluster.kubectl('create namespace shop');
  await Promise.all([files.apply(), device.apply()]);
  await Promise.all([files.running(), device.running()]);
  await files.sh('touch /data/is-volume');
  await inVolume(files, fill);
  original = await inVolume(files, describeFiles);
  await device.sh('echo raw | dd of=/data bs=1M seek=20 conv=fsync');
}, 400_000);
afterAll(() => cluster.destroy());

const readDevice = () => device.sh('dd if=/data bs=4 skip=5242880 count=1');

test('volumes move to another node without any backup settings, and the source volumes are deleted', async () => {
  const [before, deviceBefore] = [await files.volume(), await device.volume()];
  const uid = () => cluster.kubectl(`get pvc ${files.claim} -n shop -o jsonpath={.metadata.uid}`);
  const claimUid = await uid();
  await cluster.must('volume', 'move', files.claim, '-n', 'shop');
  await cluster.must('volume', 'move', device.claim, '--to', otherThan(deviceBefore.node));
  expect([await files.running(), await device.running()]).toEqual([before.node, deviceBefore.node].map(otherThan));
  expect(await inVolume(files, describeFiles)).toBe(original);
  expect(await readDevice()).toBe('raw\n');
  expect(await uid()).toBe(claimUid);
  const left = execFileSync('find', [cluster.dir, '-name', before.id, '-o', '-name', deviceBefore.id]);
  expect(String(left)).toBe('');
}, 400_000);

test('"volume move --from" moves all volumes off a node', async () => {
  const { node } = await files.volume();
  await cluster.must('volume', 'move', '--from', node);
  expect([await files.running(), await device.running()]).toEqual([node, node].map(otherThan));
  expect(await inVolume(files, describeFiles)).toBe(original);
  expect(await readDevice()).toBe('raw\n');
  expect(await cluster.must('volume', 'move', '--from', node)).toContain('No claim has a local volume');
}, 400_000);

test('a move waits for a disruption budget, and canceling it leaves the claim usable', async () => {
  const before = await files.volume();
  await cluster.kubectl('create pdb files -n shop --selector app=files --min-available 1');
  const moving = cluster.trimast('volume', 'move', files.claim, '-n', 'shop');
  await waitFor('the reason', async () => (await cluster.kubectl('get volumetransfers')).includes('cannot evict'));
  await cluster.kubectl('delete volumetransfers --all');
  expect((await moving).code).toBe(1);
  await cluster.kubectl(`delete pdb/files pod/${files.pod} -n shop`);
  expect(await files.running()).toBe(before.node);
  expect(await files.volume()).toEqual(before);
}, 300_000);

test('hooks run before and after the snapshot, and a failure shows in status and metrics until a backup succeeds', async () => {
  expect(await refusal('backup', 'enable', '--to', place)).toContain('must be mounted on every node');
  mkdirSync(place);
  await backup('enable', '--to', place, '--keep', '2');
  await files.sh('touch /tmp/refuse');
  const said = await refusal('backup', 'create', '-A');
  expect(said).toMatch(/pre hook in pod "files-0".*exit status 3: busy/);
  expect(said).toContain('a block volume cannot be copied while a pod uses it');
  expect(await cluster.must('status')).toMatch(/backup of claim shop\/data-files-0 failed: .*busy/);
  const failed = 'trimast_volume_backup_failed{namespace="shop",persistentvolumeclaim="data-files-0"}';
  expect(await cluster.kubectl('get --raw /metrics')).toContain(`${failed} 1`);
  await files.sh('rm /tmp/refuse');
  await device.remove();
  await backup('create', files.claim, '-n', 'shop');
  await backup('create', device.claim);
  expect(await files.sh('ls /data')).not.toContain('dump');
  expect(await cluster.must('status')).toMatch(/2 of 2 claims have a backup.*\nlast good check: .*\n\nkubeconfig/);
  expect(await cluster.kubectl('get --raw /metrics')).toContain(`${failed} 0`);
}, 300_000);

test('old backups expire, and a backup fails if the destination directory is missing, without recreating it', async () => {
  for (const _ of [1, 2]) await backup('create', '-n', 'shop');
  const listed = async () => JSON.parse(await backup('list', '-n', 'shop', '-o', 'json')).length;
  await waitFor('the oldest to expire', async () => (await listed()) === 2);
  renameSync(place, `${place}.away`);
  expect(await refusal('backup', 'create', '-n', 'shop')).toContain('must be mounted on every node');
  expect(existsSync(place)).toBe(false);
  renameSync(`${place}.away`, place);
}, 300_000);

test('after the prune interval, the data of expired backups is pruned and the rest is intact', async () => {
  const restic = async (args: string) =>
    String(execFileSync('sh', ['-ec', `${await backup('env')}\nrestic --no-cache --no-lock ${args}`]));
  const blobs = async () => (await restic('list blobs')).trim().split('\n').length;
  await files.sh('dd if=/dev/urandom of=/data/passing bs=1M count=20');
  await inVolume(files, 'sync');
  await backup('create', '-n', 'shop');
  await files.sh('rm /data/passing');
  for (const _ of [1, 2]) await backup('create', '-n', 'shop');
  const before = await blobs();
  const longAgo = '2001-01-01T00:00:00.000Z';
  await cluster.kubectl(
    `patch volumebackuppolicy default --subresource status --type merge -p {"status":{"prunedAt":"${longAgo}"}}`,
  );
  await backup('create', '-n', 'shop');
  const prunedAt = () => cluster.kubectl('get volumebackuppolicy default -o jsonpath={.status.prunedAt}');
  await waitFor('the prune', async () => (await prunedAt()) !== longAgo, 120_000);
  expect(await blobs()).toBeLessThan(before);
  expect(await restic('check --read-data')).toContain('no errors were found');
}, 400_000);

test('a restore refuses to overwrite an existing claim, and brings back a deleted namespace and a block volume', async () => {
  expect(await refusal('backup', 'restore', files.claim, '-n', 'shop')).toContain('never overwritten');
  await cluster.kubectl(`delete namespace/shop pvc/${device.claim}`);
  await backup('restore', '--all', '-n', 'shop');
  await backup('restore', device.claim);
  await Promise.all([files.apply(), device.apply()]);
  await Promise.all([files.running(), device.running()]);
  expect(await inVolume(files, describeFiles)).toBe(original);
  expect(await files.sh('cat /data/dump')).toBe('dumped\n');
  expect(await readDevice()).toBe('raw\n');
}, 400_000);

test('a non-UTF-8 symlink target and a sparse file are restored; with restic 0.14, Trimast refuses to back up the link, and the restore needs a larger --size', async () => {
  const isOld = /^restic 0\.14\./.test(String(execFileSync('restic', ['version'])));
  await inVolume(files, String.raw`ln -s "$(printf 'caf\351')" odd; truncate -s 100M sparse`);
  if (isOld) {
    expect(await refusal('backup', 'create', '-n', 'shop')).toContain('target that is not UTF-8');
    await files.sh('rm /data/odd');
  }
  await backup('create', '-n', 'shop');
  const restore = ['restore', files.claim, '-n', 'shop', '--as', 'default/data-copy-0'];
  if (isOld) expect(await refusal('backup', ...restore)).toContain('restore with a larger --size');
  await backup(...restore, ...(isOld ? ['--size', '200Mi'] : []));
  const copy = new VolumeApp(cluster, 'copy');
  await copy.apply();
  await copy.running();
  expect(await inVolume(copy, describeFiles)).toBe(await inVolume(files, describeFiles));
}, 400_000);

test("a namespace admin may list that namespace's backups, but not change them or the policy; the password is in no log or status", async () => {
  await cluster.kubectl('create rolebinding tenant -n shop --clusterrole admin --user tenant');
  const may = async (what: string) =>
    (await cluster.tryKubectl(['auth', 'can-i', '--as', 'tenant', ...what.split(' ')])).code === 0;
  const asked = [
    ...['list volumebackups -n shop', 'list volumebackups -n default', 'patch volumebackups -n shop'],
    ...['create volumetransfers', 'patch volumebackuppolicies', 'get secret/volume-backup -n kube-system'],
  ];
  expect(await Promise.all(asked.map(may))).toEqual([true, false, false, false, false, false]);
  const password = /RESTIC_PASSWORD='(\w{64})'/.exec(await backup('env'))![1]!;
  const objects = await cluster.kubectl('get volumebackups,volumebackuppolicies,volumetransfers,events -A -o json');
  const logs = ['master-1', 'worker-1', 'worker-2'].map((name) =>
    readFileSync(join(cluster.dir, 'logs', `${name}.log`)),
  );
  expect([objects, ...logs].join()).not.toContain(password);
});

test('"trimast down" leaves no loop device of a block volume attached', async () => {
  const { id } = await device.volume();
  const attached = () => String(execFileSync('losetup', ['--list']));
  expect(attached()).toContain(id);
  await cluster.must('down', '--grace-period', '0');
  await waitFor('the device to be detached', async () => !attached().includes(id));
}, 200_000);
