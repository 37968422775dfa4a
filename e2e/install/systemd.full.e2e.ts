/**
 * Tests that on a machine with systemd, the master that `init` sets up returns after a reboot and keeps the
 * administrator's drop-in file.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { makeHostRoot } from '../support/machines/host-root.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-systemd-'));
const packages = ['systemd', 'systemd-sysv', 'iproute2', 'libatomic1', 'libstdc++6', 'e2fsprogs', 'mount', 'restic'];
let machines: MachineSet;
let machine: Machine;

beforeAll(async () => {
  // The repository is read-only inside the machine, so the program that masters and agents run is built beforehand.
  const program = join(repository, 'src/cli/host/member-program.ts');
  const build = `import(${JSON.stringify(program)}).then((it) => it.memberProgram())`;
  await promisify(execFile)(process.execPath, ['-e', build]);
  const root = join(folder, 'root');
  await makeHostRoot(root, packages);
  machines = await MachineSet.create(join(folder, 'set'), {
    names: ['m1'],
    root,
    init: '/sbin/init',
    hostFolders: [repository],
    losesUnsyncedWrites: true,
  });
  machine = machines.get('m1');
  const isUp = async () => (await machine.run('systemctl', 'is-active', 'basic.target')).code === 0;
  await waitFor('systemd', isUp, 60_000);
});
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test("a master returns after a reboot and keeps its unit's drop-in", async ({ skip }) => {
  skip(/^(\/var)?\/tmp\//.test(repository), 'services do not see a clone in /tmp or /var/tmp: move it for this test');
  const trimast = join(repository, 'trimast');
  await machine.must(trimast, 'init');
  const unit = 'trimast-master.service';
  await machine.writeFile(`/etc/systemd/system/${unit}.d/own.conf`, '[Service]\nEnvironment=OWN=yes\n');
  await machine.must('systemctl', 'reboot');
  await waitFor('the machine to be off', async () => !machine.isOn);
  await machine.powerOff();
  await machine.powerOn();
  const leads = async () => (await machine.run(trimast, 'status')).stdout.includes(' leader ');
  await waitFor('the master to lead', leads, 60_000);
  expect(await machine.must('systemctl', 'show', unit, '-p', 'Environment')).toContain('OWN=yes');
});
