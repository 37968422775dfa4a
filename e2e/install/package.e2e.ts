/** Tests the output of `./trimast package` on empty Debian systems that can reach no registry or mirror. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeHostRoot } from '../support/machines/host-root.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { copyPackages } from '../support/packages.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-package-e2e-'));
const out = join(work, 'out');
let machines: MachineSet;
const file = (pattern: RegExp) => join(out, readdirSync(out).find((name) => pattern.test(name))!);

/** A CertificateSigningRequest. A master loads the code for this kind only on first use. */
const signingRequest = `
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: { name: late }
spec:
  signerName: kubernetes.io/kube-apiserver-client
  usages: [client auth]
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIS01IRUNBUUF3RHpFTk1Bc0dBMVVFQXd3RWJHRjBaVEJaTUJNR0J5cUdTTTQ5QWdFR0NDcUdTTTQ5QXdFSApBMElBQkpFdFhqT25MOEpMaWpJQ0w4NGQvbk5WeXYzd1pXT0VGdlNERGxiRGpOZ2duS2lNdlpDUkl2V2RwbEF1Cmt2V2dSd0JwVW8yUzhvQW4yd0c0aTAvS05BNmdBREFLQmdncWhrak9QUVFEQWdOSkFEQkdBaUVBN1A2L1RMNlMKa2R6NGVIZlAzOGpDZGtHYWN2UGRtOUovUVltTDNmUzVKdGtDSVFDcmlac1FBQjB5VkxBZkVaZEZSa2RSRVRaNApBZG5lSFN4MUlRV2wraUprQ2c9PQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
`;

beforeAll(async () => {
  const root = join(work, 'debian');
  mkdirSync(root);
  // Installs the package's dependencies, and base packages such as apt and systemd.
  await makeHostRoot(root, [
    'libatomic1',
    'libstdc++6',
    'iproute2',
    'e2fsprogs',
    'mount',
    'restic',
    'apt',
    'systemd',
    'systemd-sysv',
    'dbus',
  ]);
  await copyPackages(out);
  machines = await MachineSet.create(join(work, 'machines'), {
    names: ['deb', 'tar'],
    root,
    hostFolders: [out],
    init: '/sbin/init',
  });
});

afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

test('the Debian package installs a master and upgrades while it runs; removal keeps the data and purging deletes it', async () => {
  const machine = machines.get('deb');
  const apt = (...args: string[]) => machine.must('apt-get', '-qy', '--no-install-recommends', ...args);
  const master = () => machine.must('systemctl', 'show', '--property=ActiveState,MainPID', 'trimast-master');
  await machine.run('systemctl', 'is-system-running', '--wait');
  await apt('install', file(/_1\.0_/));
  expect(await machine.must('trimast', 'version')).toMatch(/^trimast \d/);
  expect(await machine.must('sh', '-c', 'cat /proc/[0-9]*/comm')).not.toContain('node');
  await machine.must('trimast', 'init');
  expect(await machine.must('trimast', 'get', 'namespaces')).toContain('kube-system');

  const running = await master();
  expect(running).toContain('ActiveState=active');
  expect(await apt('install', join(out, 'next.deb'))).toContain('running components were not restarted');
  expect(await machine.must('trimast', 'version')).toContain('trimast 1.1');
  // The status shows the build that runs, and not the one that is installed.
  const [commit] = /^[0-9a-f]{40}\S*/.exec(await machine.must('trimast', 'version', '--commit'))!;
  const { members } = JSON.parse(await machine.must('trimast', 'status', '-o', 'json'));
  expect(members[0]).toMatchObject({ version: '1.0', commit });
  // A running master must not need its installed files, which an upgrade may replace.
  await machine.must('mv', '/usr/lib/trimast', '/root/trimast');
  await machine.writeFile('/root/request.yaml', signingRequest);
  expect(await machine.must('/root/trimast/trimast', 'apply', '-f', '/root/request.yaml')).toContain('late created');
  await machine.must('mv', '/root/trimast', '/usr/lib/trimast');
  expect(await master()).toBe(running);

  expect(await apt('remove', 'trimast')).toContain('stopping trimast-master');
  expect(await master()).toContain('ActiveState=inactive');
  expect(await machine.must('ls', '/usr/lib')).not.toContain('trimast');
  expect(await machine.must('ls', '/var/lib/trimast/master')).toContain('log');
  expect(await machine.must('ls', '/etc/trimast')).toContain('master.json');

  await apt('install', join(out, 'next.deb'));
  expect(await master()).toContain('ActiveState=active');

  const volume = '/var/lib/trimast/agent/disk/volumes/a';
  await machine.must('mkdir', '-p', volume);
  await machine.writeFile(`${volume}/image`, 'data');
  // Retries the backup, because systemd reports the unit as active before the master listens.
  const backUp = () => machine.must('trimast', 'backup', 'create');
  await expect.poll(backUp, { interval: 1_000, timeout: 120_000 }).toBeTruthy();
  const keys = await machine.must('trimast', 'backup', 'keys', '-');
  expect(await apt('purge', 'trimast')).toContain('volumes and registry layers in /var/lib/trimast stay');
  expect(await machine.must('sh', '-c', 'cat /var/lib/trimast/backups/keys-*/cluster.keys')).toBe(keys);
  await machine.must('rm', '-r', '/var/lib/trimast/backups');
  expect((await machine.must('find', '/var/lib/trimast', '-type', 'f')).trim()).toBe(`${volume}/image`);
  await machine.must('rm', '-r', '/var/lib/trimast');
  expect(await machine.must('ls', '/etc', '/var/lib', '/var/log', '/var/cache')).not.toContain('trimast');
});

test('the archive runs from a directory with a space in its name', async () => {
  const machine = machines.get('tar');
  await machine.must(
    'sh',
    '-c',
    `mkdir -p '/srv/a b' && tar -C '/srv/a b' --strip-components=1 -xzf ${file(/\.tar\.gz$/)}`,
  );
  expect(await machine.must('/srv/a b/trimast', 'version')).toMatch(/^trimast \d/);
  expect(await machine.must('ls', '/srv/a b/docs/security')).toContain('revocation.md');
  expect(await machine.must('/srv/a b/trimast', 'pki', 'init', '--pki', '/tmp/pki')).toContain('ca.crt');
});
