/** Tests backups whose agent dies while the volume is frozen, and hooks that hang or print secrets. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listProcesses, readCommand, signalProcess } from '../../src/lib/process/process-table.ts';
import { runTool } from '../../src/lib/process/run-tool.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { VolumeApp } from '../support/volume-app.ts';

const cluster = new Cluster();
const place = join(cluster.dir, 'place');
const app = new VolumeApp(cluster, 'app', {
  env: {
    TRIMAST_BACKUP_PRE_HOOK: `test ! -e /tmp/leak || { echo dump -pcanary >&2; exit 2; }
      test ! -e /tmp/hang || { setsid sleep 7001 & env -i sleep 7002 | sleep 7003; }`,
    TRIMAST_BACKUP_POST_HOOK: `ps | grep 'sleep 700[123]' >/tmp/seen-by-post; true`,
    TRIMAST_BACKUP_HOOK_TIMEOUT: '15s',
  },
});

/**
 * This directory comes first in the agent's PATH. As soon as the volume is frozen, its `fsfreeze` sends SIGSTOP to the
 * process whose PID is in the file `hold`.
 */
const shims = join(cluster.dir, 'shims');
const hold = join(shims, 'hold');
const stoppingFreeze = `#!/bin/sh
/sbin/fsfreeze "$@" || exit
if [ -e ${hold} ]; then kill -STOP "$(cat ${hold})"; rm ${hold}; fi
`;
/**
 * A script that writes a counter at eight offsets in turn, each with fsync. In a consistent copy, the counters differ
 * by at most 1.
 */
const counting = `i=0; while :; do i=$((i+1)); for at in 0 1 2 3 4 5 6 7; do
  printf '%09d\\n' $i | dd of=/data/counters bs=1M seek=$((at * 4)) conv=notrunc,fsync; sleep 0.05; done; done`;

beforeAll(async () => {
  mkdirSync(shims, { recursive: true });
  writeFileSync(join(shims, 'fsfreeze'), stoppingFreeze, { mode: 0o755 });
  process.env.PATH = `${shims}:${process.env.PATH}`;
  await cluster.up('--masters', '1', '--workers', '1');
  mkdirSync(place);
  await app.apply();
  await app.running();
  // Raises the pause limit, so that it cannot be the cause of the thaw.
  await cluster.kubectl(`annotate pvc ${app.claim} backup.trimast.io/max-pause=1h`);
  await app.sh(`(${counting}) >/dev/null 2>&1 &`);
  await cluster.must('volume', 'backup', 'enable', '--to', place);
}, 400_000);
afterAll(() => cluster.destroy());

async function expectConsistentBackup(output: string): Promise<void> {
  const [, id] = /: backup ([0-9a-f]{8})/.exec(output)!;
  const env = await cluster.must('volume', 'backup', 'env');
  const dump = `${env}\nrestic dump --no-cache --no-lock ${id} /volume/counters | tr -d '\\0'`;
  const counters = (await runTool('sh', ['-c', dump])).trim().split('\n').map(Number);
  expect(counters).toHaveLength(8);
  expect(counters).toEqual(counters.toSorted((a, b) => b - a));
  expect(counters[0]! - counters[7]!).toBeLessThanOrEqual(1);
}

test.each(['restarted', 'killed', 'killed with its children', 'killed with its guard'])(
  'the volume thaws and its backup is consistent when the agent is %s during the freeze',
  async (fate) => {
    const pid = (await cluster.members()).find(({ name }) => name === 'worker-1')!.pid!;
    const { id } = await app.volume();
    writeFileSync(hold, String(pid));
    const command = cluster.must('volume', 'backup', 'create');
    await waitFor('the freeze', async () => !existsSync(hold), 200_000);
    const processes = await listProcesses();
    const shells = processes.filter(({ name }) => name === 'sh');
    const scripts = await Promise.all(shells.map(async ({ pid }) => ({ pid, command: await readCommand(pid) })));
    const guard = scripts.find(({ command }) => command[3] === 'trimast-freeze' && command[4]?.includes(id))!;
    const mountPoint = guard.command[5]!;
    if (fate === 'killed with its guard') signalProcess(guard.pid, 'SIGKILL');
    if (fate === 'killed with its children')
      for (const child of processes) if (child.parent === pid) signalProcess(child.pid, 'SIGKILL');
    signalProcess(pid, fate === 'restarted' ? 'SIGTERM' : 'SIGKILL');
    signalProcess(pid, 'SIGCONT');
    const write = runTool('touch', [join(mountPoint, 'written')]);
    // The guard process unfreezes the volume when the agent dies. If the guard was killed too, the write blocks until
    // the agent restarts.
    if (fate !== 'killed with its guard') await write;
    await cluster.must('restart', 'worker-1');
    await write;
    await expectConsistentBackup(await command);
  },
  400_000,
);

test('a pre hook that times out is killed with all processes of its shell pipeline before the post hook runs', async () => {
  await app.sh('touch /tmp/hang; echo stale >/tmp/seen-by-post');
  const { stdout, stderr } = await cluster.trimast('volume', 'backup', 'create');
  expect(stdout + stderr).toContain('did not finish within 15 s');
  expect(await app.sh('rm /tmp/hang; cat /tmp/seen-by-post')).toBe('');
});

test("a failing hook's output appears in the VolumeBackup's status, but not in the logs", async () => {
  await app.sh('touch /tmp/leak');
  await cluster.trimast('volume', 'backup', 'create');
  expect(await cluster.kubectl(`get volumebackup ${app.claim} -o jsonpath={.status.problem}`)).toContain('-pcanary');
  const logs = ['master-1', 'worker-1'].map((name) => readFileSync(join(cluster.dir, 'logs', `${name}.log`), 'utf8'));
  expect(logs.join()).toContain('volume backup failed');
  expect(logs.join()).not.toContain('canary');
});
