/** Moves all clocks past the renewal date of the certificates, and then corrects the clocks. */
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseBackupName } from '../../src/backup/index.ts';
import { writeFaults } from '../../src/cli/chaos/faults-file.ts';
import { buildTool } from '../../src/cli/chaos/native-tool.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { masterServices } from '../support/master-service.ts';

const cluster = new Cluster();
const masters = ['master-1', 'master-2', 'master-3'];
const controlFile = join(cluster.dir, 'chaos', 'clock');
const backupDir = join(cluster.dir, 'backups');
const timeoutMs = 180_000;

const setClocks = (days: number) => writeFaults(controlFile, { clockOffsetMs: days * 86_400_000, disk: undefined });
const backupTimes = () => readdirSync(backupDir).map((name) => Date.parse(parseBackupName(name)?.takenAt ?? ''));

function isFromFuture(name: string): boolean {
  return Date.parse(new X509Certificate(readFileSync(join(cluster.dir, 'pki', `${name}.crt`))).validFrom) > Date.now();
}

async function jumpAhead(names: readonly string[]): Promise<void> {
  setClocks(330);
  await waitFor('certificates from the future', async () => names.every(isFromFuture), timeoutMs);
}

beforeAll(async () => {
  setClocks(0);
  vi.stubEnv('LD_PRELOAD', await buildTool('faults', join(cluster.dir, 'chaos')));
  vi.stubEnv('TRIMAST_FAULTS_FILE', controlFile);
  vi.stubEnv('TRIMAST_FAULTS_DIR', cluster.dir);
  await cluster.up('--workers', '0', '--backup-schedule', '5s', '--backup-keep', '1');
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster.destroy();
});

test('after the clocks are corrected, running masters replace their future-dated certificates and backups continue', async () => {
  await jumpAhead([...masters, 'admin']);
  await waitFor('a backup from the future', async () => backupTimes().some((ms) => ms > Date.now()), timeoutMs);
  setClocks(0);
  const correctedMs = Date.now();
  await waitFor('kubectl', () => cluster.kubectl('get nodes'), timeoutMs);
  await waitFor('valid certificates', async () => !masters.some(isFromFuture), timeoutMs);
  await waitFor(
    'a new backup',
    async () => backupTimes().some((ms) => ms > correctedMs && ms <= Date.now()),
    timeoutMs,
  );
});

test('masters that start with future-dated certificates form a quorum', async () => {
  const services = await masterServices(cluster);
  await jumpAhead([...masters, 'admin']);
  for (const master of masters) await cluster.must('kill', master);
  setClocks(0);
  for (const service of services) service.start();
  await waitFor('kubectl', () => cluster.kubectl('get nodes'), timeoutMs);
  expect(masters.some(isFromFuture)).toBe(false);
});
