/** Opens the data that each release stored, with this version's readers and without a cluster. */
import { createHash } from 'node:crypto';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dataKeyCipher } from '../../src/apiserver/encryption/data-key-cipher.ts';
import { dataKeysKey, decodeDataKeys, openDataKey } from '../../src/apiserver/encryption/data-keys.ts';
import type { KeyRing } from '../../src/apiserver/encryption/key-ring.ts';
import { readWrappingKeys } from '../../src/apiserver/encryption/wrapping-keys.ts';
import { readCatalog, volumeEntry } from '../../src/backup/volumes/catalog.ts';
import { runRestic } from '../../src/backup/volumes/restic.ts';
import { loadCluster } from '../../src/cli/local-cluster/cluster-file.ts';
import { ClusterPaths } from '../../src/cli/local-cluster/paths.ts';
import { loadBalancerFields } from '../../src/lb/config-fields.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { readConfig } from '../../src/lib/config/read-config.ts';
import { silentLogger } from '../../src/lib/logger.ts';
import { Positions } from '../../src/log-agent/files/positions.ts';
import { agentFields } from '../../src/node-agent/config-fields.ts';
import { WantedFiles } from '../../src/node-agent/session/wanted-files.ts';
import { BlobFolder } from '../../src/registry/blobs/blob-folder.ts';
import { loadMasterConfig } from '../../src/server/load-config.ts';
import { stateOfFolder } from '../../src/server/offline/state-folder.ts';
import { Disk } from '../../src/storage/local/disk.ts';
import { isSince, releases } from './releases.ts';
import { dataFile, describeState, findFile, keptText, unpackData, volumeBackupPassword } from './stored-data.ts';

const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

/** Points a configuration's paths into `dir`, and creates empty certificates and keys, which only have to exist. */
function relocate(file: string, dir: string): void {
  const text = readFileSync(file, 'utf8').replace(/(?<=["/:])\/tmp\/trimast-e2e-\w+/g, dir);
  writeFileSync(file, text);
  for (const [path] of text.matchAll(/\/[^"]+\.(crt|key)(?=")/g)) {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, '');
  }
}

describe.each(releases)('the data that $commit stored', ({ commit }) => {
  let dir: string;
  let agentData: string;
  beforeAll(async () => {
    dir = await unpackData(commit);
    agentData = join(dir, 'data/worker-1');
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test("the master's directory and the backup give the state that the release read from them", async () => {
    const state = JSON.parse(await describeState(resolve(import.meta.dirname, '../..'), dir));
    expect(state).toEqual(readJson(dataFile(commit, 'json')));
  });

  test('the Secret can be read', async () => {
    const { state } = (await stateOfFolder(join(dir, 'data/master-1'))).machine;
    const item = state.range({ key: '', end: '' }).items.find(({ key }) => /secrets.default.kept$/.test(key))!;
    let { value } = item;
    if (isSince(commit, '8b724f9')) {
      const { opening } = readWrappingKeys({ serviceAccountKeyFile: join(dir, 'pki/service-account.key') });
      const { keys } = decodeDataKeys(state.get(dataKeysKey)!.value);
      const find = (id: string) => ({ id, key: openDataKey(keys.find((entry) => entry.id === id)!, opening) });
      const cipher = dataKeyCipher({ find } as KeyRing);
      value = cipher.open(value.subarray(cipher.prefix.length), item.key);
    }
    expect(JSON.parse(Buffer.from(value).toString()).data).toEqual({ word: btoa(keptText) });
  });

  test("the cluster's file and every field of its configuration files are understood", () => {
    const stored = readJson(join(dir, 'cluster.json'));
    // A cluster's ID is derived from its directory, and the fixture is unpacked into another one.
    const paths = Object.create(new ClusterPaths(dir), { hash: { value: stored.id } }) as ClusterPaths;
    expect(loadCluster(paths)).toEqual(stored);
    for (const member of ['master-1', 'worker-1', 'lb']) relocate(paths.configFile(member), dir);
    const unknown: string[] = [];
    const note = (message: string) => unknown.push(message);
    expect(loadMasterConfig(paths.configFile('master-1'), note)).toMatchObject({ clusterId: stored.id });
    readConfig(paths.configFile('worker-1'), agentFields, note);
    readConfig(paths.configFile('lb'), loadBalancerFields, note);
    expect(unknown).toEqual([]);
  });

  test("the agent's cache holds its pod", async () => {
    const files = new WantedFiles(
      { disk: join(agentData, 'wanted.json'), memory: undefined },
      systemClock,
      silentLogger,
    );
    const wanted = await files.load();
    await files.flush();
    expect(wanted?.objects.filter(({ resource }) => resource === 'pods')).toMatchObject([{ name: 'app' }]);
  });

  if (!isSince(commit, '8b724f9')) return;

  test('the local volume and its snapshot are found by their own records', async () => {
    const disk = new Disk(join(agentData, 'disk'), []);
    expect(await disk.load()).toEqual([]);
    const [volumes, snapshots] = [[...disk.volumes.records], [...disk.snapshots.records]];
    expect(volumes).toMatchObject([{ capacityBytes: 2 ** 24, isBlock: false }]);
    expect(volumes[0]).not.toHaveProperty('isRebuilt');
    expect(snapshots).toMatchObject([{ volumeId: volumes[0]!.id }]);
    for (const image of [disk.volumes.imageOf(volumes[0]!.id), disk.snapshots.imageOf(snapshots[0]!.id)])
      expect(readFileSync(image).includes(keptText)).toBe(true);
  });

  test('every blob of the registry is listed and served whole', async () => {
    const folder = join(agentData, 'registry');
    const stored = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => /\/\w{64}$/.test(path));
    const blobs = await BlobFolder.open({ folder, clock: systemClock, logger: silentLogger });
    const served: string[] = [];
    for (const { digest, sizeBytes } of await blobs.list()) {
      const content = Buffer.concat(await Array.fromAsync(blobs.read(digest, 0, sizeBytes)));
      served.push(createHash('sha256').update(content).digest('hex'));
    }
    expect(stored).not.toEqual([]);
    expect(served.sort()).toEqual(stored.map((path) => basename(path)).sort());
  });

  test("the log pipeline continues behind the pod's line", () => {
    const positions = new Positions(findFile(agentData, 'positions.jsonl'));
    const sent = positions.files('kube-system/all').map((file) => positions.get('kube-system/all', file)?.stdout);
    positions.close();
    expect(sent).toHaveLength(1);
    expect(sent[0]).toBeGreaterThan(keptText.length);
  });

  if (!isSince(commit, '21eb6bf')) return;

  test('the volume backup is listed with its claim, and holds the file', async () => {
    const repository = { url: join(dir, 'volume-backups/volumes'), env: { RESTIC_PASSWORD: volumeBackupPassword } };
    const options = { repository, folder: join(dir, 'restic') };
    const backups = await readCatalog(options);
    expect(backups).toMatchObject([{ namespace: 'default', name: 'data', bytes: 2 ** 24, isBlock: false }]);
    expect(await runRestic(['dump', backups[0]!.id, `/${volumeEntry}/file`], options)).toContain(keptText);
  });
});
