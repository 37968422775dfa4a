/**
 * Tests `trimast upgrade` on separate machines: a new package is installed on each, and then one command upgrades all.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { makeHostRoot } from '../support/machines/host-root.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { copyPackages } from '../support/packages.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-upgrade-machines-'));
const out = join(work, 'out');
/** The Debian packages that Trimast needs on these machines. */
const packages = [
  ...['containerd', 'runc', 'containernetworking-plugins', 'nftables', 'iproute2', 'mount', 'conntrack', 'catatonit'],
  ...['busybox-static', 'libatomic1', 'libstdc++6', 'e2fsprogs', 'restic'],
];
const masterConfig = '/etc/trimast/master.json';
let machines: MachineSet;

beforeAll(async () => {
  const root = join(work, 'debian');
  mkdirSync(root);
  await makeHostRoot(root, packages);
  await copyPackages(out);
  const first = join(out, readdirSync(out).find((name) => /_1\.0_.*\.deb$/.test(name))!);
  machines = await MachineSet.create(join(work, 'machines'), {
    names: ['m1', 'm2', 'm3', 'w1'],
    root,
    hostFolders: [out],
  });
  await install(first);
});

afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

const run = (machine: string, ...args: string[]) => machines.get(machine).must('trimast', ...args);
const install = (file: string) =>
  Promise.all(machines.machines.map((machine) => machine.must('dpkg', '--force-unsafe-io', '-i', file)));

test('the upgrade stops at a master that fails to restart, and upgrades the remaining members once that master is fixed', async () => {
  const output = await run('m1', 'init');
  const join = (machine: string, role: string) =>
    run(machine, ...new RegExp(`trimast (join \\S+ --token ${role}\\.\\S+)`).exec(output)![1]!.split(' '));
  await Promise.all([join('m2', 'master'), join('m3', 'master'), join('w1', 'worker')]);
  await install(`${out}/next.deb`);

  const { members } = JSON.parse(await run('m1', 'status', '-o', 'json')) as {
    members: { name: string; kind: string; leader?: boolean }[];
  };
  const masters = members.filter(({ kind }) => kind === 'master');
  const leader = masters.find((master) => master.leader)!.name;
  const [broken, other] = masters.filter((master) => !master.leader).map(({ name }) => name);
  // Introduces configuration mistakes that go unnoticed while the master runs. A file that no version can parse is
  // detected before the master is stopped.
  await machines.get(broken!).must('sed', '-i', '$d', masterConfig);
  const refused = await machines.get(leader).run('trimast', 'upgrade');
  expect(refused.stderr).toMatch(new RegExp(`${broken} was not restarted: .*${masterConfig}.*a bracket is not closed`));
  await machines.get(broken!).must('sh', '-c', `echo } >>${masterConfig} && sed -i s/dataDir/dateDir/ ${masterConfig}`);
  const stopped = await machines.get(leader).run('trimast', 'upgrade', '--timeout', '10s');
  expect(stopped.stderr).toMatch(
    new RegExp(`stopped after ${broken} was told to restart: .*${broken}.* does not answer`),
  );
  expect(stopped.stderr).toContain('/var/log/trimast/master.log');
  expect(stopped.stdout).not.toContain('1.1');

  await machines.get(broken!).must('sed', '-i', 's/dateDir/dataDir/', masterConfig);
  // Leadership may have moved meanwhile, and the leader is upgraded last, so the order is not checked.
  const lines = (await run(leader, 'upgrade')).trim().split('\n');
  const steps = lines.map((line) => line.replace(/^ *[\d.]+ s +/, '')).filter((line) => !line.includes('waiting'));
  expect(new Set(steps)).toEqual(
    new Set([
      `master ${broken} runs what is installed there already (1.1)`,
      `master ${other} runs 1.1, before 1.0`,
      `master ${leader} runs 1.1, before 1.0`,
      'agent w1 runs 1.1, before 1.0',
      'Every member runs what is installed.',
    ]),
  );
  // A process of the old version shows up as a deleted executable. The supervisor switches to the new version
  // automatically.
  for (const machine of machines.machines)
    await waitFor(`nothing of the old version on ${machine.name}`, async () => {
      const { stdout } = await machine.run('sh', '-c', 'readlink /proc/[0-9]*/exe');
      return stdout.includes('/usr/lib/trimast/node/bin/node\n') && !stdout.includes('(deleted)');
    });
}, 600_000);
