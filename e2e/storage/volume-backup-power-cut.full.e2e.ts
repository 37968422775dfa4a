/** A machine whose disk loses unsynced writes is switched off during a backup. The repository is on that disk too. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { VolumeBackup } from '../../src/api/volume-backups/types.ts';
import { waitFor } from '../support/cluster.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-backup-power-cut-'));
const timeoutMs = 240_000;
const place = '/var/lib/backups';
const disk = '/var/lib/trimast/agent/disk';
/** Pods see this directory as /host. It is in memory, so a power cut empties it. */
const notes = '/run/notes';
let machines: MachineSet;
let machine: Machine;

/**
 * Returns a shell line that hangs if the test has created the file `hold-STEP`. The shims below come first in the
 * agent's PATH, and run this line after the real tool.
 */
const hang = (step: string) => `if rm ${notes}/hold-${step} 2>/dev/null; then touch ${notes}/held; exec sleep 3600; fi`;
const shims = {
  fsfreeze: `/usr/sbin/fsfreeze "$@" || exit\n${hang('freeze')}`,
  restic: `case "$*" in *backup*" volume") ;; *) exec /usr/bin/restic "$@" ;; esac
/usr/bin/restic "$@" || exit\n${hang('upload')}`,
};

const note = (name: string, command: string) => `${command} >/host/${name}.new; mv /host/${name}.new /host/${name}`;
const describeData = `{ sha256sum </data/file; tr -d '\\0' </data/counters; }`;
/**
 * A script that creates the test data, or records the data that it finds after a restart. It then writes a counter at
 * eight offsets in turn, each with fsync. In a consistent copy, the counters differ by at most 1.
 */
const counting = `if [ -e /data/counters ]; then ${note('found', describeData)}; i=$(tail -n 1 /host/found)
else dd if=/dev/urandom of=/data/file bs=1M count=16 conv=fsync; ${note('checksum', 'sha256sum </data/file')}; i=0; fi
while :; do
  i=$((i+1))
  for at in 0 1 2 3 4 5 6 7; do
    printf '%9d\\n' $i | dd of=/data/counters bs=1M seek=$((at * 4)) conv=notrunc,fsync 2>/dev/null; sleep 0.05
  done
  ${note('acknowledged', 'echo $i')}
done`;
let checksum: string;

const trimast = (...args: string[]) => machine.must(...trimastCommand, ...args);
const backup = (...args: string[]) => trimast('volume', 'backup', ...args);
const listed = async () =>
  (JSON.parse(await backup('list', 'data', '-o', 'json')) as { id: string }[]).map(({ id }) => id);
const acknowledged = async () => Number(await readNote('acknowledged'));

/** Waits until the named file exists in the `notes` directory, and returns its content. */
async function readNote(name: string): Promise<string> {
  const script = `until [ -e "$1" ]; do sleep 0.2; done; cat "$1"`;
  return (await machine.must('timeout', `${timeoutMs / 1000}`, 'sh', '-c', script, 'sh', `${notes}/${name}`)).trim();
}

async function boot(): Promise<void> {
  await machine.powerOn();
  const isUp = async () => (await machine.run('systemctl', 'is-active', 'basic.target')).code === 0;
  await waitFor('systemd', isUp, timeoutMs);
}

async function apply(kind: string, name: string, spec: object, annotations = {}): Promise<void> {
  const metadata = { name, annotations };
  await machine.writeFile('/root/object.json', JSON.stringify({ apiVersion: 'v1', kind, metadata, spec }));
  await trimast('apply', '-f', '/root/object.json');
}

/** Runs a pod that uses the claim of the same name. */
function runPod(name: string, script: string): Promise<void> {
  const volumeMounts = ['data', 'host'].map((volume) => ({ name: volume, mountPath: `/${volume}` }));
  return apply('Pod', name, {
    terminationGracePeriodSeconds: 1,
    containers: [{ name, image: 'trimast.local/busybox', command: ['sh', '-ec', script], volumeMounts }],
    volumes: [
      { name: 'data', persistentVolumeClaim: { claimName: name } },
      { name: 'host', hostPath: { path: notes, type: 'DirectoryOrCreate' } },
    ],
  });
}

function expectConsistent(description: string, leastCounter: number): void {
  const [sum, ...lines] = description.split('\n');
  const counters = lines.map(Number);
  expect(sum).toBe(checksum);
  expect(counters).toHaveLength(8);
  expect(counters).toEqual(counters.toSorted((a, b) => b - a));
  expect(counters[0]! - counters[7]!).toBeLessThanOrEqual(1);
  expect(counters[7]).toBeGreaterThanOrEqual(leastCounter);
}

/** Returns the IDs of all restic snapshots of the claim, with or without a completion record. */
async function uploaded(): Promise<string[]> {
  const script = `${await backup('env')}\nrestic snapshots --no-cache --no-lock --json --host default/data`;
  return (JSON.parse(await machine.must('sh', '-ec', script)) as { id: string }[]).map(({ id }) => id);
}

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['systemd', 'systemd-sysv', 'restic']);
  const options = { names: ['m1'], root, init: '/sbin/init', hostFolders: [repository], losesUnsyncedWrites: true };
  machines = await MachineSet.create(join(folder, 'set'), options);
  machine = machines.get('m1');
  await boot();
  for (const [name, script] of Object.entries(shims))
    await machine.writeFile(`/usr/local/sbin/${name}`, `#!/bin/sh\n${script}\n`);
  await machine.must('sh', '-ec', `chmod +x /usr/local/sbin/*; mkdir ${place}; sync --file-system ${place}`);
  await trimast('init', '--worker');
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '128Mi' } } };
  // Raises the pause limit, so that it cannot end the freeze.
  await apply('PersistentVolumeClaim', 'data', claim, { 'backup.trimast.io/max-pause': '1h' });
  await runPod('data', counting);
  checksum = await readNote('checksum');
  await acknowledged();
  await backup('enable', '--to', place);
  await backup('create');
}, 600_000);

afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test.each([
  { step: 'freeze', when: 'while the volume is frozen for its copy', unrecorded: 0 },
  { step: 'upload', when: 'before the completion record', unrecorded: 1 },
])(
  'a power cut $when loses no acknowledged write, and only complete backups are listed',
  async ({ step, unrecorded }) => {
    const before = await listed();
    await machine.must('touch', `${notes}/hold-${step}`);
    const command = machine.run(...trimastCommand, 'volume', 'backup', 'create', 'data');
    await readNote('held');
    expect(await machine.must('find', `${disk}/unfinished`, '-name', 'image', '-size', '+1M')).not.toBe('');
    const interrupted = (await uploaded()).filter((id) => !before.includes(id));
    expect(interrupted).toHaveLength(unrecorded);
    const lastWrite = await acknowledged();
    await machine.powerOff();
    expect((await command).code).not.toBe(0);

    await boot();
    expectConsistent(await readNote('found'), lastWrite);
    await waitFor('new writes', async () => (await acknowledged()) > lastWrite + 2, timeoutMs);
    const repeated = async () => {
      await delay(1_000);
      const { status }: VolumeBackup = JSON.parse(await trimast('get', 'volumebackup', 'data', '-o', 'json'));
      if (status?.phase !== 'Succeeded') throw new Error(JSON.stringify(status));
      return status.snapshot;
    };
    const snapshot = await waitFor('the backup to be repeated', repeated, timeoutMs);
    const after = await listed();
    expect(after).toEqual([...before, expect.stringMatching(`^${snapshot}`)]);
    expect(after.filter((id) => interrupted.includes(id))).toEqual([]);
    expect(await machine.must('find', disk, '-path', '*/unfinished/*', '-o', '-path', '*/snapshots/*')).toBe('');

    const copy = `after-${step}`;
    await backup('restore', 'data', '--as', copy);
    await runPod(copy, `${note(copy, describeData)}; sleep infinity`);
    expectConsistent(await readNote(copy), lastWrite);
    await trimast('delete', 'pod', copy);
  },
  900_000,
);
