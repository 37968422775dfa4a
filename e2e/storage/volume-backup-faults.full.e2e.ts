/** Kills the leader or the agents at various steps of a backup, a restore and a move. */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { backupResources, type VolumeTransfer } from '../../src/api/volume-backups/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { Cluster, type Member, type Output, waitFor } from '../support/cluster.ts';
import { VolumeApp } from '../support/volume-app.ts';

const cluster = new Cluster();
const place = join(cluster.dir, 'place');
/** Returns a hook script that creates `/tmp/in-STEP`, waits while `/tmp/hold-STEP` exists, and then runs `work`. */
const hook = (step: string, work: string) =>
  `touch /tmp/in-${step}; while [ -e /tmp/hold-${step} ]; do sleep 0.2; done; ${work}`;
const env = {
  TRIMAST_BACKUP_PRE_HOOK: hook('pre', 'touch /tmp/locked'),
  TRIMAST_BACKUP_POST_HOOK: hook('post', 'rm -f /tmp/locked'),
};
const app = new VolumeApp(cluster, 'app', { env });
const checksum = (of: VolumeApp) => of.sh('sha256sum </data/file');
let original: string;
let client: HttpClient;

/**
 * This directory comes first in the agents' PATH. Its `fsfreeze` runs the real tool, and then hangs if the file `hold`
 * exists, which leaves the volume frozen.
 */
const shims = join(cluster.dir, 'shims');
const holdingFreeze = `#!/bin/sh
/sbin/fsfreeze "$@" || exit
if [ -e ${shims}/hold ]; then echo $PPID $$ >${shims}/pids; rm ${shims}/hold; exec sleep 600; fi
`;

beforeAll(async () => {
  mkdirSync(shims, { recursive: true });
  writeFileSync(join(shims, 'fsfreeze'), holdingFreeze, { mode: 0o755 });
  process.env.PATH = `${shims}:${process.env.PATH}`;
  await cluster.up('--masters', '3', '--workers', '2');
  client = new HttpClient(loadKubeconfig(cluster.kubeconfig));
  mkdirSync(place);
  await app.apply();
  await app.running();
  await app.sh('dd if=/dev/urandom of=/data/file bs=1M count=30');
  original = await checksum(app);
  await cluster.must('volume', 'backup', 'enable', '--to', place);
}, 400_000);
afterAll(async () => {
  client?.close();
  await cluster.destroy();
});

/**
 * Kills and restarts the victims when `reached` resolves. Their PIDs are looked up beforehand, so that the kill is
 * immediate.
 */
async function killWhen(victims: 'leader' | 'agents', reached: () => Promise<unknown>) {
  const isVictim = ({ leader, name }: Member) => (victims === 'leader' ? leader : /^worker-\d$/.test(name));
  await cluster.leader();
  const members = (await cluster.members()).filter(isVictim);
  expect(members.length).toBeGreaterThan(0);
  await reached();
  for (const { pid } of members) process.kill(pid!, 'SIGKILL');
  await Promise.all(members.map(({ name }) => cluster.must('start', name)));
}

/** Calls `start`, and resolves when a VolumeTransfer reaches `phase`. */
async function inPhase(phase: string, start: () => void): Promise<void> {
  const { resourceVersion } = await client.list(backupResources.transfers);
  const end = new AbortController();
  const signal = AbortSignal.any([end.signal, AbortSignal.timeout(120_000)]);
  start();
  for await (const { object } of client.watch(backupResources.transfers, { resourceVersion, signal }))
    if ((object as VolumeTransfer).status?.phase === phase) return end.abort();
  throw new Error(`no transfer reached ${phase}`);
}

const images = () => globSync('data/*/disk/*/*/image', { cwd: cluster.dir });

test('a volume is unfrozen and the backup resumes when the agent and its helper processes are killed during the snapshot', async () => {
  rmSync(join(shims, 'pids'), { force: true });
  writeFileSync(join(shims, 'hold'), '');
  const command = cluster.must('volume', 'backup', 'create');
  await killWhen('agents', async () => {
    await waitFor('the copy', async () => !existsSync(join(shims, 'hold')), 120_000);
    // First pauses the shell that would unfreeze the volume, so that it is killed before it can do so.
    const pids = readFileSync(join(shims, 'pids'), 'utf8').trim().split(' ').map(Number);
    process.kill(pids[0]!, 'SIGSTOP');
    setImmediate(() => pids.map((pid) => process.kill(pid, 'SIGKILL')));
  });
  expect(await command).toMatch(/: backup [0-9a-f]{8}/);
  await app.sh('test ! -e /tmp/locked; touch /data/written; sync');
  expect(await checksum(app)).toBe(original);
  expect(images()).toHaveLength(1);
}, 300_000);

describe.each(['leader', 'agents'] as const)('when the test kills the %s', (victims) => {
  test.each(['pre', 'post', 'upload'])(
    'a backup resumes from its %s step',
    async (step) => {
      await app.sh(`rm -f /tmp/in-*; touch /tmp/hold-${step}`);
      const locks = () => readdirSync(join(place, 'volumes/locks'));
      let command: Promise<string> | undefined;
      const reached = async () => {
        command = cluster.must('volume', 'backup', 'create');
        await waitFor('the step', () => app.sh(`test -e /tmp/in-${step === 'upload' ? 'pre' : step}`));
      };
      const uploading = async () => {
        await app.sh('touch /tmp/hold-pre');
        await reached();
        const [before, releasing] = [locks(), app.sh('rm /tmp/hold-pre')];
        while (locks().every((lock) => before.includes(lock))) await delay(5);
        releasing.catch(() => undefined);
      };
      await killWhen(victims, step === 'upload' ? uploading : reached);
      await waitFor('the pod', () => app.sh('rm -f /tmp/hold-*'));
      expect(await command).toMatch(/: backup [0-9a-f]{8}/);
      // The volume is not frozen, and no hook has left it locked.
      await app.sh('test ! -e /tmp/locked; touch /data/written; sync');
      expect(await checksum(app)).toBe(original);
      expect(images()).toHaveLength(1);
    },
    300_000,
  );

  test.each(['Stopping', 'Copying', 'Rebinding', 'Cleaning'])(
    'a move and a restore that are interrupted in phase %s either resume or leave the claim unchanged',
    async (phase) => {
      const run = async (...args: string[]) => {
        let command: Promise<Output> | undefined;
        const start = () => {
          command = cluster.trimast('volume', ...args);
        };
        await killWhen(victims, () => inPhase(phase, start));
        const { code, stdout, stderr } = await command!;
        if (code === 0 || victims === 'leader') return expect(stdout + stderr).toContain('Succeeded');
        // If the agents are down for too long, the transfer is rolled back.
        expect(stdout + stderr).toContain('The claim is unchanged');
        await app.running();
        expect(await checksum(app)).toBe(original);
        await cluster.must('volume', ...args);
      };
      const before = await app.volume();
      await run('move', app.claim);
      expect(await app.running()).not.toBe(before.node);
      expect(await checksum(app)).toBe(original);
      expect(images()).toHaveLength(1);

      // The pod that uses the restored claim waits throughout the restore, and must see the whole file when it starts.
      const copy = new VolumeApp(cluster, 'copy');
      const restoring = run('backup', 'restore', app.claim, '--as', copy.claim);
      await waitFor('the claim', () => cluster.kubectl(`get pvc ${copy.claim}`));
      await waitFor('the API', () => copy.apply().then(() => true));
      await restoring;
      await copy.running();
      expect(await checksum(copy)).toBe(original);
      await copy.remove();
      await cluster.kubectl(`delete pvc ${copy.claim}`);
      await waitFor('the copy to be deleted', async () => images().length === 1, 120_000);
    },
    500_000,
  );
});
