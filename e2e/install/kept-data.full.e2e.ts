/** Tests that volume data survives when a machine leaves its cluster and joins it again. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-kept-data-'));
let machines: MachineSet;

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root);
  machines = await MachineSet.create(join(folder, 'set'), {
    names: ['m1', 'm2'],
    root,
    hostFolders: [repository],
  });
});
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const run = (machine: string, ...args: string[]) => machines.get(machine).must(...trimastCommand, ...args);

test('volume data on a machine that is master and worker survives leave and reset, and is found again after a join', async () => {
  const joinAs = async (role: string, ...more: string[]) =>
    run('m2', ...(await run('m1', 'token', 'create', role)).trim().split(' ').slice(1), ...more);
  await run('m1', 'init');
  await joinAs('--master', '--worker');
  // The claims use raw block images that no pod mounts, so that the test can write to the image files.
  const items = ['first', 'second'].map((name) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, annotations: { 'volume.kubernetes.io/selected-node': 'm2' } },
    spec: { accessModes: ['ReadWriteOnce'], volumeMode: 'Block', resources: { requests: { storage: '32Mi' } } },
  }));
  await machines.get('m1').writeFile('/root/claims.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await run('m1', 'apply', '-f', '/root/claims.json');
  const bound = async () => (await run('m1', 'get', 'pvc')).match(/Bound/g)?.length === 2;
  await waitFor('the claims to be bound', bound, 90_000);
  const forImages = (script: string) =>
    machines.get('m2').must('sh', '-c', `for image in /var/lib/trimast/agent/disk/volumes/*/image; do ${script}; done`);
  const contents = () => forImages('head -c 4 "$image" || true');
  await forImages('printf data 1<>"$image"');
  const atTerminal = `(until grep -qs yes/no /root/seen; do sleep 0.2; done; echo no) | script -qfec '${trimastCommand.join(' ')} leave' /root/seen`;
  const declined = await machines.get('m2').run('sh', '-c', atTerminal);
  expect(declined.stdout).toMatch(/Leave without moving.*nothing was changed. Run "trimast volume move --from m2"/s);
  expect(await run('m1', 'get', 'node', 'm2')).not.toContain('SchedulingDisabled');
  expect(await run('m2', 'leave')).toContain('volume pvc-');
  expect(await run('m2', 'reset')).toMatch(/Kept:.*volume pvc-/s);
  await joinAs('--master', '--worker');
  expect(await contents()).toBe('datadata');
  await run('m1', 'delete', 'pvc', 'first');
  await waitFor('the new agent to find and delete one volume', async () => (await contents()) === 'data', 90_000);
  expect(await run('m2', 'reset', '--force', '--delete-data')).toMatch(/Deleting:.*volume pvc-/s);
  expect(await machines.get('m2').must('ls', '/var/lib')).not.toContain('trimast');
}, 360_000);
