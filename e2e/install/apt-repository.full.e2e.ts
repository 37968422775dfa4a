/**
 * Runs docs/install/apt-repository.md: the release command writes a signed repository, and a Debian machine installs
 * and upgrades from it over HTTP. The machine has neither catatonit nor busybox. The tests build on each other.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { Guide } from '../support/guides/guide.ts';
import { makeHostRoot } from '../support/machines/host-root.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { workerPackages } from '../support/machines/masters.ts';
import { must } from '../support/machines/run.ts';
import { copyPackages } from '../support/packages.ts';
import { makeArchive } from '../support/program-image.ts';

const guide = new Guide('install/apt-repository.md');
const checkout = resolve(import.meta.dirname, '../..');
const work = mkdtempSync(join(tmpdir(), 'trimast-apt-e2e-'));
const [built, shared] = [join(work, 'built'), join(work, 'shared')];
const repository = join(shared, 'apt');
const slowly = { interval: 2_000, timeout: 240_000 };
let machines: MachineSet;
let machine: Machine;
let firstPackage: string;

const onMachine = (script: string) => machine.run('sh', '-ec', `cd /root\nexec 2>&1\n${script}`);
const installedVersion = async () => (await machine.must('trimast', '--version')).trim();
const packageName = (version: string) => firstPackage.replace('_1.0_', `_${version}_`);

async function succeed(script: string): Promise<string> {
  const { code, stdout } = await onMachine(script);
  expect(code, stdout).toBe(0);
  return stdout;
}

async function publish(file: string, version: string): Promise<void> {
  const release = join(shared, version);
  mkdirSync(release);
  copyFileSync(join(built, file), join(release, packageName(version)));
  await must('sh', ['-ec', 'cd "$0"; sha256sum *.deb >SHA256SUMS', release]);
  const command = guide.script('Publish', 1, { '/srv/www/trimast': `${repository} --from ${release}` });
  await must('sh', ['-ec', `cd "$0"\n${command}`, checkout]);
}

/** Changes a file of the repository, and expects the guide's upgrade to fail with `error` and to install nothing. */
async function expectRefused(name: string, change: (content: Buffer) => Buffer, error: RegExp): Promise<void> {
  const file = join(repository, name);
  const original = readFileSync(file);
  writeFileSync(file, change(Buffer.from(original)));
  try {
    await succeed('rm -rf /var/lib/apt/lists/*');
    const { code, stdout } = await onMachine(guide.script('Upgrade'));
    expect(stdout).toMatch(error);
    expect(code).toBe(100);
    await onMachine('apt upgrade');
    expect(await installedVersion()).toBe('trimast 1.0');
  } finally {
    writeFileSync(file, original);
  }
}

beforeAll(async () => {
  vi.stubEnv('GNUPGHOME', mkdtempSync(join(work, 'gpg-')));
  await must('sh', ['-ec', guide.script('Publish', 0, { 'gpg ': "gpg --batch --passphrase '' " })]);
  const root = join(work, 'root');
  mkdirSync(shared);
  const packages = workerPackages.filter((name) => !['catatonit', 'busybox-static'].includes(name));
  const more = ['apt', 'gpg', 'restic', 'systemd', 'systemd-sysv', 'dbus'];
  await Promise.all([makeHostRoot(root, [...packages, ...more]), copyPackages(built)]);
  firstPackage = readdirSync(built).find((name) => /_1\.0_.*\.deb$/.test(name))!;
  copyFileSync('/bin/busybox', join(shared, 'busybox'));
  await publish(firstPackage, '1.0');

  const options = { names: ['m1'], root, hostFolders: [shared], init: '/sbin/init' };
  machines = await MachineSet.create(join(work, 'machines'), options);
  machine = machines.get('m1');
  await waitFor('systemd', () => machine.must('systemctl', 'is-active', 'basic.target'), slowly.timeout);
  await machine.daemon('httpd', join(shared, 'busybox'), 'httpd', '-f', '-p', '127.0.0.1:8080', '-h', repository);
  await machine.writeFile('/etc/apt/apt.conf.d/90test', 'APT::Get::Assume-Yes "true";\n');
  await succeed(`cp ${shared}/1.0/* .`);
}, 900_000);

afterAll(async () => {
  await machines?.remove();
  await must('gpgconf', ['--kill', 'all']);
  vi.unstubAllEnvs();
  rmSync(work, { recursive: true, force: true });
});

test('a downloaded file verifies, unless it or its checksum was changed', async () => {
  const verify = guide.script('Verify a downloaded file');
  expect(await succeed(verify)).toContain(`${firstPackage}: OK`);
  expect((await onMachine(`echo >>${firstPackage}\n${verify}`)).stdout).toContain(`${firstPackage}: FAILED`);
  expect((await onMachine(`sha256sum *.deb >SHA256SUMS\n${verify}`)).stdout).toContain('BAD signature');
});

test('apt installs the package with its manual and its commit', async () => {
  const address = { 'https://packages.example.com/trimast': 'http://127.0.0.1:8080' };
  await succeed(guide.script('Install from the repository', 0, address));
  const head = (await must('git', ['-C', checkout, 'rev-parse', 'HEAD'])).trim();
  expect(await machine.must('trimast', 'version')).toMatch(/^trimast 1\.0\n/);
  expect(await machine.must('trimast', 'version', '--commit')).toContain(head);
  expect(await machine.readFile('/usr/share/doc/trimast/manual/install/apt-repository.md')).toContain('signed-by');
});

test('a worker without catatonit and busybox runs a pod, whose pause process reaps orphans', async () => {
  expect(await succeed('trimast init --worker')).toContain('no statically linked busybox');
  const archive = makeArchive(shared, join(shared, 'busybox'), 'example.test/app:1');
  await machine.must('trimast', 'image', 'load', archive);
  const script = '(sleep 1 &); sleep 3; echo "zombies: $(grep -l "^State:.Z" /proc/[0-9]*/status | wc -l)"; sleep 9999';
  const container = { name: 'app', image: 'example.test/app:1', command: ['/busybox', 'sh', '-c', script] };
  const spec = { shareProcessNamespace: true, containers: [container] };
  await machine.writeFile(
    '/root/pod.json',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app' }, spec }),
  );
  await machine.must('trimast', 'apply', '-f', '/root/pod.json');
  await expect.poll(() => machine.must('trimast', 'logs', 'app'), slowly).toBe('zombies: 0\n');
}, 600_000);

test('apt refuses a changed package, a changed index and a changed signed file', async () => {
  await publish('next.deb', '1.1');
  // Changes the date in the archive's first header, so that the package stays valid and keeps its size.
  await expectRefused(packageName('1.1'), (content) => content.fill('0', 24, 28), /\.deb +Hash Sum mismatch/);
  const edited = (from: string, to: string) => (content: Buffer) => Buffer.from(String(content).replace(from, to));
  await expectRefused('Packages', edited('Version: 1.1', 'Version: 1.2'), /Packages +Hash Sum mismatch/);
  await expectRefused('InRelease', edited('Label: Trimast', 'Label: Changed'), /BADSIG|bad signature|not signed/i);
}, 600_000);

test('apt upgrade installs the new version and restarts nothing', async () => {
  const units = ['master', 'agent', 'containerd'].map((name) => `trimast-${name}`);
  const processes = () => machine.must('systemctl', 'show', '--property=MainPID', ...units);
  const before = await processes();
  expect(await succeed(guide.script('Upgrade'))).toContain('running components were not restarted');
  expect(await installedVersion()).toBe('trimast 1.1');
  expect(await processes()).toBe(before);
  expect(before).not.toContain('MainPID=0');

  await succeed('apt install --allow-downgrades trimast=1.0');
  expect(await installedVersion()).toBe('trimast 1.0');
  expect(guide.commands().left).toEqual([]);
}, 600_000);
