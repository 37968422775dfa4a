/**
 * Tests the RPM with the real rpm on a Debian system with systemd. Dependencies are not checked, because Debian names
 * them differently.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeHostRoot } from '../support/machines/host-root.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { launcher } from '../support/machines/masters.ts';
import { must } from '../support/machines/run.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-rpm-e2e-'));
const out = join(work, 'out');
const [own, other] = process.arch === 'x64' ? ['x86_64', 'aarch64'] : ['aarch64', 'x86_64'];
const build = (...args: string[]) => must(launcher, ['package', '--quick', '--format=rpm', '--out', out, ...args]);
let machines: MachineSet;

beforeAll(async () => {
  const root = join(work, 'root');
  mkdirSync(root);
  await makeHostRoot(root, ['libatomic1', 'libstdc++6', 'iproute2', 'passwd', 'rpm', 'systemd-sysv', 'dbus']);
  for (const version of ['1.0-rc.1', '1.0']) await build('--version', version);
  const options = { names: ['m1'], root, hostFolders: [out], init: '/sbin/init' };
  machines = await MachineSet.create(join(work, 'machines'), options);
}, 900_000);
afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

test('an upgrade leaves the master running, and removal stops it and keeps its data', async () => {
  const machine = machines.get('m1');
  const install = (version: string) => machine.must('rpm', '-U', '--nodeps', `${out}/trimast-${version}-1.${own}.rpm`);
  const master = () => machine.must('systemctl', 'show', '--property=ActiveState,MainPID', 'trimast-master');
  await machine.run('systemctl', 'is-system-running', '--wait');
  await install('1.0~rc.1');
  await machine.must('trimast', 'init');
  const running = await master();
  expect(running).toContain('ActiveState=active');
  expect(await install('1.0')).toContain('running components were not restarted');
  expect(await master()).toBe(running);
  expect(await machine.must('trimast', 'version')).toMatch(/^trimast 1\.0\s/);
  expect(await machine.must('rpm', '-qc', 'trimast')).toContain('/etc/needrestart/conf.d/trimast.conf');
  expect(await machine.must('ls', '/usr/share/doc/trimast/manual/')).toContain('README.md');
  expect(await machine.must('trimast', 'get', 'namespaces')).toContain('kube-system');

  await machine.must('rpm', '--erase', 'trimast');
  expect(await master()).toContain('ActiveState=inactive');
  expect(await machine.must('ls', '/usr/lib')).not.toContain('trimast');
  expect(await machine.must('ls', '/var/lib/trimast/master')).toContain('log');
  await install('1.0');
  expect(await master()).toContain('ActiveState=active');
}, 600_000);

test('the package for the other architecture contains binaries for that architecture', async () => {
  await build('--version', '1.0', '--arch', process.arch === 'x64' ? 'arm64' : 'x64');
  const file = `${out}/trimast-1.0-1.${other}.rpm`;
  expect(await must('rpm', ['-qp', '--queryformat=%{ARCH}', file])).toBe(other);
  const classes = await must('rpm', ['-qp', '--fileclass', file]);
  const machineCode = classes.split('\n').filter((line) => line.includes('ELF'));
  expect(machineCode.join()).toMatch(/bin\/node/);
  for (const line of machineCode) expect(line).toContain(other === 'aarch64' ? 'aarch64' : 'x86-64');
}, 600_000);
