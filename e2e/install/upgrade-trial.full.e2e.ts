/**
 * Takes a cluster of the previous release, with volumes, backups, add-ons and users, through a trial upgrade, a
 * rollback, a second upgrade and its finalization, all under load. The tests are steps and run in order.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ConfigMap, Pod } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { VolumeBackup, VolumeBackupPolicy } from '../../src/api/volume-backups/types.ts';
import { RetryingWriter } from '../chaos/support/retrying-writer.ts';
import { helmImage, traefikImage } from '../support/addon-images.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { startFragileSite } from '../support/fragile-site.ts';
import { must } from '../support/machines/run.ts';
import { hasRelease, Release } from '../support/released.ts';
import { VolumeApp } from '../support/volume-app.ts';
import { connect } from '../support/writer.ts';

const released = '21eb6bf';
const timeoutMs = 900_000;
const patienceMs = 240_000;
const launcher = resolve(import.meta.dirname, '../../trimast');
const slowly = { timeout: patienceMs, interval: 1_000 };

let old: Release;
let cluster: Cluster;
let app: VolumeApp;
let writer: RetryingWriter;
let site: Awaited<ReturnType<typeof startFragileSite>>;
let containers: string[];
let data: string;
let usersBackups: string[];
let copies = 0;

type Run = (...args: string[]) => Promise<string>;
const runOld: Run = async (...args) => ((await old.run(cluster.dir, ...args)) as { stdout: string }).stdout;
const runNew: Run = (...args) => cluster.must(...args);
const file = (name: string) => join(cluster.dir, name);
const stateBackups = () => readdirSync(file('backups'));
const pids = async () => (await cluster.members()).map(({ pid }) => pid);

/** The containers of all pods but those of Jobs, with their restart counts. */
async function runningContainers(): Promise<string[]> {
  const { items } = await cluster.json<{ items: Pod[] }>('get pods -A');
  return items
    .filter(({ metadata }) => !metadata?.ownerReferences?.some(({ kind }) => kind === 'Job'))
    .flatMap(({ metadata, status }) =>
      (status?.containerStatuses ?? [undefined]).map(
        (one) => `${metadata?.namespace} ${one?.containerID} ${one?.restartCount} ${Object.keys(one?.state ?? {})}`,
      ),
    )
    .sort();
}

/** Changes the volume's data, backs it up, and waits for the repository maintenance that follows. */
async function backUp(run: Run): Promise<void> {
  data = await app.sh('head -c 99999 /dev/urandom >>/data/file; sha256sum /data/file');
  await run('volume', 'backup', 'create', app.claim);
  const isMaintained = async () => {
    // Read each time, because an upgraded leader may start a further backup by itself.
    const { finishedAt } = (await cluster.json<VolumeBackup>(`get volumebackup ${app.claim}`)).status!;
    const { status } = await cluster.json<VolumeBackupPolicy>('get volumebackuppolicy default');
    if (status?.problem || status?.damage) throw new Error(status.problem ?? status.damage);
    return status?.node === undefined && Date.parse(status!.finishedAt!) >= Date.parse(finishedAt!);
  };
  await waitFor('the maintenance', isMaintained, patienceMs);
}

async function expectRestorable(run: Run): Promise<void> {
  const copy = new VolumeApp(cluster, `copy${++copies}`);
  await run('volume', 'backup', 'restore', app.claim, '--as', copy.claim);
  await cluster.kubectl(`annotate pvc ${copy.claim} backup.trimast.io/skip=true`);
  await copy.apply();
  await copy.running();
  expect(await copy.sh('sha256sum /data/file')).toBe(data);
  await copy.remove();
}

/** Installs or upgrades a chart, which proves that the leader still manages the helm add-on. */
async function expectChartApplied(value: string): Promise<void> {
  const chartContent = execFileSync('tar', ['cz', '-C', cluster.dir, 'chart']).toString('base64');
  const metadata = { namespace: 'kube-system', name: 'chart' };
  const spec = { chartContent, targetNamespace: 'default', set: { value } };
  await cluster.kubectl(
    'apply -f -',
    JSON.stringify({ apiVersion: 'helm.cattle.io/v1', kind: 'HelmChart', metadata, spec }),
  );
  const isApplied = async () =>
    (await cluster.kubectl('get configmap from-chart -o jsonpath={.data.value}')) === value &&
    (await cluster.kubectl('get helmchart chart -n kube-system -o jsonpath={.status.run.state}')) === 'Succeeded';
  await waitFor(`the chart with the value ${value}`, isApplied, patienceMs);
}

async function expectAddons(helm: number, ingress: number): Promise<void> {
  const addons = async () => {
    const { items } = await cluster.json<{ items: { status?: { revision?: number; phase?: string } }[] }>('get addons');
    return items.map(({ status }) => [status?.revision, status?.phase]);
  };
  await expect.poll(addons, slowly).toEqual([helm, ingress].map((revision) => [revision, 'Ready']));
}

async function expectDataAndUsers(): Promise<void> {
  expect(await app.sh('sha256sum /data/file')).toBe(data);
  const as = (user: string) =>
    cluster.tryKubectl(['--kubeconfig', file(user), 'get', 'secret', 'kept', '-o=jsonpath={.data.word}']);
  expect((await as('alice')).stdout).toBe(btoa('sesame'));
  expect((await as('revoked')).stderr).toMatch(/revoked|Unauthorized|logged in/);
  expect(stateBackups()).toEqual(expect.arrayContaining(usersBackups));
}

async function loadAddonImages(program: string): Promise<void> {
  const [traefik, helm] = (await must(program, ['addon', 'images', 'ingress', 'helm'])).trim().split('\n');
  for (const archive of [await traefikImage(traefik), await helmImage(helm!)])
    await must(program, ['--dir', cluster.dir, 'image', 'load', archive]);
}

describe.skipIf(!hasRelease(released))(`a trial upgrade from ${released}`, { timeout: timeoutMs }, () => {
  beforeAll(async () => {
    [old, cluster] = [new Release(released), new Cluster()];
    app = new VolumeApp(cluster, 'app');
    await runOld('up', '--masters', '3', '--workers', '1', '--node-grace-seconds', '60');
    await loadAddonImages(join(old.folder, 'trimast'));
    for (const addon of ['helm', 'ingress']) await runOld('addon', 'enable', addon);
    mkdirSync(file('chart/templates'), { recursive: true });
    writeFileSync(file('chart/Chart.yaml'), '{apiVersion: v2, name: chart, version: 1.0.0}');
    writeFileSync(
      file('chart/templates/map.yaml'),
      'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: from-chart}\ndata:\n  value: {{ .Values.value }}\n',
    );
    await expectChartApplied('before');
    await app.apply();
    await app.running();
    mkdirSync(file('place'));
    await runOld('volume', 'backup', 'enable', '--to', file('place'), '--keep', '2');
    await backUp(runOld);
    await cluster.kubectl('create secret generic kept --from-literal=word=sesame');
    for (const user of ['alice', 'revoked'])
      await runOld('user', 'add', user, '--role', 'edit', '-n', 'default', '--file', file(user));
    await runOld('user', 'revoke', 'revoked');
    await runOld('backup', 'create');
    usersBackups = stateBackups();
    site = await startFragileSite(cluster);
    // The release retries an upload after its body is gone.
    await waitFor('an empty upload', async () => (await site.uploads('upload.test')).includes('200 0'), patienceMs);
    containers = await runningContainers();
    expect(containers).toEqual(Array(4).fill(expect.stringMatching(/ 0 running$/)));
    writer = new RetryingWriter(cluster.kubeconfig, 'default', 'trial', 10);
  }, timeoutMs);

  afterAll(async () => {
    await writer?.stop();
    await cluster.destroy();
    old.remove();
  }, patienceMs);

  test('the trial survives a killed command, and a plain upgrade continues it', async () => {
    const command = spawn(launcher, ['--dir', cluster.dir, 'upgrade', '--trial']);
    let stderr = '';
    command.stderr.on('data', (text) => {
      stderr += text;
      if (stderr.includes('New formats are held back')) command.kill('SIGKILL');
    });
    expect((await once(command, 'exit'))[1], stderr).toBe('SIGKILL');
    // The command may have stopped a master before it was killed.
    await runOld('up');
    expect.soft(await runNew('status', '-o', 'json')).toContain('trimast upgrade --finalize');
    expect((await cluster.trimast('upgrade', '--finalize')).stderr).toContain('runs 0.2.0');
    await runNew('upgrade');
    expect.soft(await runNew('status', '-o', 'json')).toContain('trimast upgrade --finalize');
  });

  test('after a leader change, the new version works and still holds back what the release would misread', async () => {
    await runNew('restart', (await cluster.leader()).name);
    await expectChartApplied('trial');
    await expectAddons(1, 1);
    expect.soft((await cluster.trimast('config', 'set', 'typedListItems=true')).stderr).toContain('upgrade --finalize');
    await cluster.kubectl(`annotate pvc ${app.claim} backup.trimast.io/consistency=live`);
    const live = await cluster.trimast('volume', 'backup', 'create', app.claim);
    expect([live.code, live.stdout + live.stderr]).toEqual([1, expect.stringContaining('upgrade --finalize')]);
    expect((await cluster.trimast('upgrade', '--check-rollback')).stderr).toContain('do not roll back yet');
    await cluster.kubectl(`annotate pvc ${app.claim} backup.trimast.io/consistency-`);
    await backUp(runNew);
    await expectDataAndUsers();
    expect(await runningContainers()).toEqual(containers);
  });

  test('after the rollback, the release manages the add-ons and restores the backup taken during the trial', async () => {
    expect(await runNew('upgrade', '--check-rollback')).toContain('install 0.2.0');
    await runOld('upgrade');
    await expectRestorable(runOld);
    await expectChartApplied('rolled-back');
    await expectAddons(1, 1);
    await backUp(runOld);
    await expectDataAndUsers();
    expect(await runningContainers()).toEqual(containers);
  });

  test('the second upgrade takes over the backups of both versions', async () => {
    await runNew('upgrade', '--trial');
    expect.soft((await cluster.trimast('addon', 'update', 'ingress')).stderr).toContain('upgrade --finalize');
    await backUp(runNew);
    await expectRestorable(runNew);
    await expectDataAndUsers();
    expect(await runningContainers()).toEqual(containers);
  });

  test('finalizing turns on what was held back, and ends the retries of the ingress without restarting a pod', async () => {
    await loadAddonImages(launcher);
    await runNew('upgrade', '--finalize');
    expect.soft(await cluster.trimast('config', 'set', 'typedListItems=true')).toMatchObject({ code: 0 });
    await expectAddons(2, 1);
    await expectChartApplied('final');
    await expectDataAndUsers();
    await expect.poll(() => site.uploads('upload.test'), slowly).toEqual(['200 20000', '502 Bad Gateway']);
    expect(await runningContainers()).toEqual(containers);
    expect.soft(await runNew('status', '-o', 'json')).not.toContain('trimast upgrade --finalize');
  });

  test('status names the pending update of the ingress, and that command applies it', async () => {
    expect(await runNew('status', '-o', 'json')).toContain('trimast addon update ingress');
    expect(await runNew('addon', 'show', 'ingress')).toContain('traefik:v3.7.1 ');
    expect(await runNew('addon', 'update', 'ingress')).toContain('ingress is updated.');
    await expectAddons(2, 2);
    await expect.poll(() => site.uploads('retry.test'), slowly).toEqual(['200 20000']);
    expect(await runNew('status', '-o', 'json')).not.toContain('trimast addon update');
  });

  test('a rollback after finalizing is refused, and stops no member', async () => {
    const before = await pids();
    const check = await cluster.trimast('upgrade', '--check-rollback');
    expect([check.code, check.stderr]).toEqual([1, expect.stringContaining('it was finalized')]);
    await expect(runOld('upgrade')).rejects.toThrow('cluster.json has version 2');
    expect(await pids()).toEqual(before);
  });

  test('no request failed, every acknowledged write is there, and the backups of the upgrades are whole', async () => {
    const { acknowledged, failures, retries } = await writer.stop();
    console.log(`trial upgrade: ${acknowledged.length} writes, ${retries} retries`);
    const client = connect(cluster.kubeconfig);
    const { items } = await client
      .list<ConfigMap>(resources.configMaps, { namespace: 'default' })
      .finally(() => client.close());
    const present = new Set(items.map(({ metadata }) => metadata?.name));
    expect(acknowledged.length).toBeGreaterThan(100);
    expect(acknowledged.filter((name) => !present.has(name))).toEqual([]);
    expect(failures).toEqual([]);
    const taken = stateBackups().filter((name) => name.includes('before-upgrade'));
    expect(taken).toHaveLength(3);
    for (const name of taken) await runOld('backup', 'verify', join(file('backups'), name));
  });
});
