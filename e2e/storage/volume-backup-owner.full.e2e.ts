/** Tests completion records, trial restores and ownership of the backup repository through the CLI. */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { VolumeApp } from '../support/volume-app.ts';

const cluster = new Cluster();
const [first, second] = ['first', 'second'].map((name) => join(cluster.dir, name)) as [string, string];
const app = new VolumeApp(cluster, 'app', { size: '50M' });
const backup = (...args: string[]) => cluster.must('volume', 'backup', ...args);
const refusal = async (...args: string[]) => {
  const { code, stdout, stderr } = await cluster.trimast('volume', 'backup', ...args);
  expect(code, stdout).not.toBe(0);
  return stdout + stderr;
};
const inStatus = (text: string) => waitFor(text, async () => (await cluster.must('status')).includes(text), 180_000);
const policyStatus = async () => JSON.parse(await cluster.kubectl('get volumebackuppolicy default -o json')).status;
const filesIn = (place: string) =>
  readdirSync(join(place, 'volumes'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.endsWith('locks'))
    .map(({ parentPath, name }) => join(parentPath, name));

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  for (const place of [first, second]) mkdirSync(place);
  await app.apply();
  await app.running();
  await app.sh('echo kept >/data/small; dd if=/dev/urandom of=/data/large bs=1M count=3; sync');
  await cluster.kubectl(`label pvc ${app.claim} release=wiki`);
  await backup('enable', '--to', first);
  await backup('create');
}, 400_000);
afterAll(() => cluster.destroy());

test('a trial restore shows in status, and a new destination gets a backup at once', async () => {
  expect(await backup('list', '-o', 'wide')).toMatch(/DATA +CONSISTENCY +CLUSTER\n.* snapshot/);
  expect(await backup('verify')).toContain('into a temporary volume');
  expect(await cluster.must('status')).toMatch(/last good trial restore: \d{4}-/);
  await backup('enable', '--to', second);
  await inStatus(`1 of 1 claims have a backup in ${second}`);
  expect(JSON.parse(await backup('list', '-o', 'json'))).toHaveLength(1);
  expect(await cluster.must('status')).toMatch(/last good check: \d{4}-/);
}, 400_000);

test('a restored cluster only reads the backup repository until "volume backup take-over"', async () => {
  await waitFor('the maintenance', async () => (await policyStatus()).node === undefined);
  const states = join(cluster.dir, 'states');
  await cluster.must('backup', 'create', '--to', states);
  await cluster.must('down', '--grace-period', '0');
  const before = filesIn(second);
  await cluster.must('backup', 'restore', states, '--replace');
  await cluster.up();
  await waitFor('the repository to be opened', async () => (await policyStatus()).openedBy?.includes('/'), 180_000);
  await inStatus('trimast volume backup take-over');
  expect(await refusal('create')).toContain('only reads');
  expect(filesIn(second)).toEqual(before);
  await backup('take-over', '--yes');
  await backup('create');
  expect(await cluster.must('status')).not.toContain('only reads');
}, 500_000);

test('a deleted claim is restored from another, damaged repository, with its labels and requested size', async () => {
  const [pack] = filesIn(first)
    .filter((file) => file.includes('/data/'))
    .sort((a, b) => statSync(b).size - statSync(a).size);
  const content = readFileSync(pack!);
  content[1_000_000]! ^= 1;
  rmSync(pack!);
  writeFileSync(pack!, content);
  const before = filesIn(first);
  await app.remove();
  await cluster.kubectl(`delete pvc ${app.claim}`);
  await backup('restore', app.claim, '--from', first, '--allow-damaged');
  const claim = JSON.parse(await cluster.kubectl(`get pvc ${app.claim} -o json`));
  expect([claim.metadata.labels.release, claim.spec.resources.requests.storage]).toEqual(['wiki', '50M']);
  await app.apply();
  await app.running();
  expect(await app.sh('cat /data/small /data/TRIMAST-DAMAGED-FILES.txt')).toMatch(/^kept\n.*\/large/);
  expect(await cluster.kubectl('get secrets -n kube-system -o name')).not.toContain('volume-restore-');
  expect(filesIn(first)).toEqual(before);
  expect(await refusal('enable', '--to', first)).toContain('previous settings are back');
  await backup('enable', '--to', first, '--take-over');
  await inStatus('its data is damaged');
}, 500_000);
