/**
 * Damages one replica's data, by flipping bits or by deleting it. The master must detect the damage, rebuild or reload
 * its state, and then serve the correct values.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { flipBit, matchingFiles } from '../support/files.ts';
import { connect } from '../support/writer.ts';

const cluster = new Cluster();
const data = (master: string) => join(cluster.dir, 'data', master);

interface Problem extends Member {
  readonly role?: string;
  readonly problem?: string;
}

async function masters(): Promise<Problem[]> {
  return (await cluster.status()).members.filter((member) => member.kind === 'master') as Problem[];
}

/** Waits until all masters vote, serve and have the same state. */
async function whole(): Promise<void> {
  await waitFor(
    'three equal replicas',
    async () => {
      const all = await masters();
      const states = new Set(all.map((member) => `${member.appliedRevision} ${member.stateHash}`));
      const roles = all.every(({ role }) => role === 'leader' || role === 'follower');
      return roles && states.size === 1 && all.every(({ stateHash }) => stateHash !== undefined);
    },
    120_000,
  );
}

async function follower(): Promise<string> {
  await cluster.leader();
  return (await masters()).find(({ leader }) => !leader)!.name;
}

const logOf = (master: string) => readFileSync(join(cluster.dir, 'logs', `${master}.log`), 'utf8');

/** Waits until the master's log after `mark` shows the reason and that the master serves again. */
async function rebuilt(master: string, mark: number, reason: RegExp): Promise<void> {
  await waitFor(
    'the log to name it',
    async () => {
      const log = logOf(master).slice(mark);
      return log.includes('this master serves again') && reason.test(log);
    },
    120_000,
  );
  await whole();
}

/** Flips a bit in every matching file, because a single file may hold only obsolete data. */
function damage(master: string, pattern: RegExp, at?: number): void {
  const directory = join(data(master), pattern.test('JOURNAL') ? 'log' : 'log/db');
  for (const file of matchingFiles(directory, pattern)) flipBit(file, at);
}

/** Flips a bit in every slab of the unlinked values file. */
function damageValues(pid: number): void {
  const descriptors = `/proc/${pid}/fd`;
  const found = readdirSync(descriptors).find((fd) =>
    /\/values \(deleted\)$/.test(readlinkSync(join(descriptors, fd))),
  );
  const file = openSync(join(descriptors, found!), 'r+');
  const byte = Buffer.alloc(1);
  for (let at = 5_000; readSync(file, byte, 0, 1, at) === 1; at += 128 * 1_024) {
    byte[0]! ^= 4;
    writeSync(file, byte, 0, 1, at);
  }
  closeSync(file);
}

/** Restarts the master, because opening the database flushes the write-ahead log into tables. */
async function restart(master: string): Promise<void> {
  await cluster.must('stop', master);
  await cluster.must('start', master);
  await waitFor('a table', async () => readdirSync(join(data(master), 'log/db')).some((name) => name.endsWith('.sst')));
}

beforeAll(async () => {
  await cluster.up('--workers', '0', '--scrub-seconds', '5');
  for (let n = 0; n < 5; n++)
    await cluster.kubectl(`create configmap kept-${n} --from-literal=value=${'x'.repeat(2000)}`);
});

afterAll(async () => {
  await cluster.destroy();
});

test('a master that lost its disk is rebuilt and votes again', async () => {
  const master = await follower();
  const mark = logOf(master).length;
  await cluster.must('kill', master);
  rmSync(data(master), { recursive: true });
  await cluster.must('start', master);
  await rebuilt(master, mark, /its data folder is empty/);
});

for (const [what, pattern, at] of [
  ['the write-ahead log', /\.log$/],
  // Targets the first record, because most of the journal is zeros.
  ['the journal', /^JOURNAL$/, 40],
  ['a table', /\.(sst|blob)$/],
] as const) {
  test(`a stopped master with a flipped bit in ${what} is rebuilt`, async () => {
    const master = await follower();
    await cluster.kubectl(`create configmap before-${what.replaceAll(' ', '-')}`);
    if (what === 'a table') await restart(master);
    const mark = logOf(master).length;
    await cluster.must('kill', master);
    damage(master, pattern, at);
    await cluster.must('start', master);
    await rebuilt(master, mark, /this master stops serving and is rebuilt/);
    expect(readdirSync(data(master)).filter((name) => name.startsWith('corrupt-')).length).toBeGreaterThan(0);
    for (const { address, ports } of await masters()) {
      const output = await cluster.tryKubectl([
        '--server',
        `https://${address}:${ports.api}`,
        'get',
        'configmap',
        '-o',
        'name',
      ]);
      expect(output.stdout.split('\n').filter((name) => name.includes('kept'))).toHaveLength(5);
    }
  });
}

test('a running master with a flipped bit in a table is rebuilt', async () => {
  const master = await follower();
  await restart(master);
  const before = (await masters()).find(({ name }) => name === master)!;
  const mark = logOf(master).length;
  damage(master, /\.(sst|blob)$/);
  await rebuilt(master, mark, /this master stops serving and is rebuilt/);
  // The master was rebuilt without a process restart.
  expect((await masters()).find(({ name }) => name === master)!.pid).toBe(before.pid);
});

test('a master with flipped bits in its values file reloads its state in the same process and serves the correct values', async () => {
  const client = connect(cluster.kubeconfig);
  const value = 'x'.repeat(12_000);
  const metadata = (n: number) => ({ name: `on-disk-${n}`, namespace: 'default' });
  const create = (n: number) =>
    client.create(resources.configMaps, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: metadata(n),
      data: { value },
    });
  // Writes more than the 8 MiB of values that stay in memory.
  for (let n = 0; n < 1_000; n += 20) await Promise.all(Array.from({ length: 20 }, (_, i) => create(n + i)));
  client.close();
  const name = await follower();
  const { pid } = (await masters()).find((master) => master.name === name)!;
  const mark = logOf(name).length;
  damageValues(pid!);
  await waitFor(
    'it to start again',
    async () => /checksum is wrong.*restarts to reload its state from disk/.test(logOf(name).slice(mark)),
    60_000,
  );
  await whole();
  const after = (await masters()).find((master) => master.name === name)!;
  expect(after.pid).toBe(pid);
  const get = ['get', 'configmaps', '-o', 'jsonpath={range .items[*]}{.metadata.name} {.data.value}{"\\n"}{end}'];
  const { stdout } = await cluster.tryKubectl(['--server', `https://${after.address}:${after.ports.api}`, ...get]);
  expect(stdout.split('\n').filter((line) => line.startsWith('on-disk-') && line.endsWith(` ${value}`))).toHaveLength(
    1_000,
  );
});

test('a running master with a flipped bit in its snapshot is rebuilt and serves the correct value', async () => {
  const client = connect(cluster.kubeconfig);
  const value = 'x'.repeat(1_000_000);
  const snapshots = (master: string) => readdirSync(data(master)).filter((name) => /^snapshot-\d+-\d+$/.test(name));
  // A snapshot is due after 64 MiB of log.
  for (let n = 0; n < 70; n++) {
    const large: ConfigMap = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: `large-${n}`, namespace: 'default' },
    };
    await client.create(resources.configMaps, { ...large, data: { value } });
  }
  client.close();
  const master = await follower();
  await waitFor('a snapshot', async () => snapshots(master).length > 0);
  const mark = logOf(master).length;
  flipBit(join(data(master), snapshots(master).at(-1)!));
  await rebuilt(master, mark, /snapshot .*this master stops serving and is rebuilt/);
  const { address, ports } = (await masters()).find(({ name }) => name === master)!;
  const server = ['--server', `https://${address}:${ports.api}`];
  const output = await cluster.tryKubectl([...server, 'get', 'configmap', 'large-69', '-o', 'jsonpath={.data.value}']);
  expect(output.stdout === value).toBe(true);
});
