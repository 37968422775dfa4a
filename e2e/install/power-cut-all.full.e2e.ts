/**
 * Three machines, each a master and a worker, lose power at once and lose their unsynced writes. Meanwhile, clients
 * write objects through every master, and rows to PostgreSQL in a pod on a volume.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { waitFor } from '../support/cluster.ts';
import { bootSystemd, makeInstalledMachines } from '../support/machines/installed.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { joinLine } from '../support/machines/masters.ts';
import { openTunnel, type Tunnel } from '../support/machines/tunnel.ts';
import { waitUntilServed, webWorkload } from '../support/machines/web-workload.ts';
import { makePostgresImage, postgresFolder } from '../support/postgres/image.ts';
import { postgresOnDefaultClaim } from '../support/postgres/on-default-claim.ts';
import { query, SteadyWriter as RowWriter } from '../support/postgres/steady-writer.ts';
import { connect, SteadyWriter as ObjectWriter } from '../support/writer.ts';

const postgres = postgresFolder();
const timeoutMs = 300_000;
const objectsPerSecond = 15;
/** The number of writes that each client must have had acknowledged before the power is cut. */
const leastWrites = 100;

describe.skipIf(!postgres)('three masters that run pods', () => {
  let folder: string;
  let machines: MachineSet;
  let tunnels: Tunnel[] = [];
  /** An idle process in the machines' network, whose namespace `psql` enters. */
  let outsider: ChildProcess | undefined;
  const objects: string[] = [];
  const rows: number[] = [];

  const kubeconfigs = () => machines.machines.map(({ name }) => join(folder, `${name}.kubeconfig`));
  // The client reaches the database through another node than the pod's.
  const database = () => ({ folder: postgres!, host: `${machines.get('m1').address} port=30432`, pid: outsider!.pid! });

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'trimast-power-cut-all-'));
    const images = join(folder, 'images');
    mkdirSync(images);
    const archive = makePostgresImage(postgres!, images);
    const options = { hostFolders: [images], losesUnsyncedWrites: true };
    machines = await makeInstalledMachines(folder, ['m1', 'm2', 'm3'], options);
    const [first, ...others] = machines.machines;
    const line = joinLine(await first!.must('trimast', 'init', '--worker'));
    for (const machine of others) await machine.must('trimast', ...line);
    await machines.get('m2').must('trimast', 'image', 'load', archive);
    const spec = { type: 'NodePort', selector: { app: 'db' }, ports: [{ port: 5432, nodePort: 30_432 }] };
    const service = JSON.stringify({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'db-outside' }, spec });
    for (const manifest of [postgresOnDefaultClaim('m2'), service, webWorkload(3)]) {
      await first!.writeFile('/root/manifest.json', manifest);
      await first!.must('trimast', 'apply', '-f', '/root/manifest.json');
    }

    tunnels = await Promise.all(machines.machines.map((machine) => openTunnel(machines, machine, 6443)));
    const kubeconfig = await first!.readFile('/etc/trimast/kubeconfig');
    for (const [index, file] of kubeconfigs().entries())
      writeFileSync(file, kubeconfig.replace(/https:\/\/[\d.]+:6443/, `https://127.0.0.1:${tunnels[index]!.port}`));
    const [program, ...args] = machines.asClient(['cat']);
    outsider = spawn(program!, args);
    await waitUntilServed(machines.machines);
  }, 900_000);

  afterAll(async () => {
    outsider?.kill();
    for (const tunnel of tunnels) tunnel.close();
    await machines?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  async function cutUnderLoad(round: number): Promise<void> {
    const objectWriters = kubeconfigs().map(
      (file, index) => new ObjectWriter(file, 'default', `round-${round}-${index}`, objectsPerSecond),
    );
    const rowWriter = new RowWriter(database(), round * 1_000_000);
    const lists = [rowWriter.acknowledged, ...objectWriters.map(({ history }) => history.acknowledged)];
    try {
      await waitFor('writes of all clients', async () => lists.every(({ length }) => length >= leastWrites), timeoutMs);
      await machines.powerOff();
    } finally {
      rowWriter.stop();
      for (const { acknowledged } of await Promise.all(objectWriters.map((writer) => writer.stop())))
        objects.push(...acknowledged);
      rows.push(...rowWriter.acknowledged);
    }
  }

  async function lostObjects(kubeconfig: string): Promise<string[]> {
    const client = connect(kubeconfig);
    try {
      const list = () => client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
      const { items } = await waitFor('the API', list, timeoutMs);
      const intact = new Set(items.filter((it) => it.data?.name === it.metadata!.name).map((it) => it.metadata!.name));
      return objects.filter((name) => !intact.has(name));
    } finally {
      client.close();
    }
  }

  test.each([1, 2, 3])(
    'power cut %i of all machines loses no acknowledged object or row, and the cluster returns unaided',
    async (round) => {
      await cutUnderLoad(round);
      await Promise.all(machines.machines.map(bootSystemd));

      for (const kubeconfig of kubeconfigs()) expect(await lostObjects(kubeconfig)).toEqual([]);
      const select = () => delay(1_000).then(() => query(database(), 'select n from log'));
      const found = new Set((await waitFor('PostgreSQL', select, timeoutMs)).map(Number));
      expect(rows.filter((row) => !found.has(row))).toEqual([]);

      await waitUntilServed(machines.machines);
      const status = JSON.parse(await machines.get('m3').must('trimast', 'status', '-o', 'json'));
      const members: { kind: string; state: string; leader?: boolean }[] = status.members;
      const masters = members.filter(({ kind }) => kind === 'master');
      expect(masters.map(({ state }) => state)).toEqual(['running', 'running', 'running']);
      expect(masters.filter(({ leader }) => leader)).toHaveLength(1);
      console.log(`after power cut ${round}: all ${objects.length} objects and ${rows.length} rows are there`);
    },
    900_000,
  );
});
