/**
 * Runs PostgreSQL under Patroni with Trimast as its etcd. While masters and databases are killed, there must never be
 * more than one primary, and a primary must return soon.
 *
 *   TRIMAST_PATRONI_KILLS=20            the number of kills, about 20 s each (default 4)
 *   TRIMAST_PATRONI_ETCD=/usr/bin/etcd  uses three members of that etcd instead, for comparison
 */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { findPatroni } from './etcd/patroni.ts';
import { type KillableStore, type KillsResult, killInTurn } from './etcd/patroni-kills.ts';
import { startEtcd } from './etcd/start-etcd.ts';

const kills = Number(process.env.TRIMAST_PATRONI_KILLS ?? 4);
const etcdBinary = process.env.TRIMAST_PATRONI_ETCD;
const tools = findPatroni();
const isMissing = typeof tools === 'string';

interface RunningStore extends KillableStore {
  stop(): Promise<void>;
}

test.skipIf(isMissing)(
  `while masters and databases are killed, there is never more than one primary and no row is lost${isMissing ? ` (skipped: ${tools})` : ''}`,
  async () => {
    if (isMissing) return;
    const store = await (etcdBinary === undefined ? startMasters() : startMembers(etcdBinary));
    const folder = mkdtempSync(join(tmpdir(), 'trimast-patroni-'));
    chmodSync(folder, 0o755);
    try {
      const result = await killInTurn(tools, folder, store, kills, (kill) => console.log(JSON.stringify(kill)));
      console.log(JSON.stringify({ store: etcdBinary ?? 'trimast', ...summary(result), ...result, kills: undefined }));
      expect(result.conflicts).toEqual([]);
      // Only the kill of a primary may cause a database failover, and then only one.
      const needless = result.kills.filter(({ turn, promotions }) => promotions > (turn === 'primary' ? 1 : 0));
      expect(needless).toEqual([]);
      expect(result.rows).toBe(result.written);
    } finally {
      await store.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  },
  120_000 + kills * 120_000,
);

/** Returns the minimum, median and maximum recovery time for each kind of kill, in seconds. */
function summary({ kills }: KillsResult): Record<string, string> {
  const times = Map.groupBy(kills, ({ turn }) => turn);
  return Object.fromEntries(
    [...times].map(([turn, all]) => {
      const sorted = all.map(({ ms }) => ms / 1000).sort((a, b) => a - b);
      return [turn, [0, sorted.length >> 1, sorted.length - 1].map((index) => sorted[index]!.toFixed(1)).join(' / ')];
    }),
  );
}

async function startMasters(): Promise<RunningStore> {
  const cluster = new Cluster();
  await cluster.up('--workers', '0');
  const { endpoints, ...files } = JSON.parse(await cluster.must('status', '-o', 'json')).etcd;
  const { members } = await cluster.status();
  return {
    etcd: {
      hosts: endpoints.map((endpoint: string) => endpoint.replace('https://', '')),
      protocol: 'https',
      ...files,
    },
    members: members.filter(({ kind }) => kind === 'master').map(({ name }) => name),
    leader: async () => (await cluster.leader()).name,
    kill: async (name) => void (await cluster.must('kill', name)),
    start: async (name) => void (await cluster.must('start', name)),
    stop: () => cluster.destroy(),
  };
}

async function startMembers(binary: string): Promise<RunningStore> {
  const etcd = await startEtcd(binary);
  const hosts = etcd.endpoints.split(',').map((endpoint) => endpoint.replace('http://', ''));
  return {
    etcd: { hosts, protocol: 'http' },
    members: etcd.names,
    leader: etcd.leader,
    kill: etcd.kill,
    start: async (name) => etcd.start(name),
    stop: etcd.stop,
  };
}
