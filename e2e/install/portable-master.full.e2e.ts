/**
 * Runs one packaged master under qemu-user, on processors that this machine does not have, in a cluster with two native
 * masters.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { must } from '../support/machines/run.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-portable-'));
const cluster = new Cluster();
const patienceMs = 400_000;
const debianPackages = [
  'qemu-user-static',
  ...['libc6', 'libstdc++6', 'libgcc-s1', 'libatomic1'].map((name) => `${name}-arm64-cross`),
];
const processors = [
  {
    name: 'x86-64-v2',
    arch: 'x64',
    qemu: ['qemu-x86_64-static', '-cpu', 'qemu64,+aes,+popcnt,+pni,+sse4.1,+sse4.2,+ssse3'],
  },
  {
    name: 'arm64',
    arch: 'arm64',
    qemu: ['qemu-aarch64-static', '-cpu', 'cortex-a72', '-L', join(work, 'usr/aarch64-linux-gnu')],
  },
];
let guest: Member;
let namespace: string;
let emulated: ChildProcess | undefined;

beforeAll(async () => {
  // Unpacks the packages instead of installing them, to leave this machine unchanged.
  const unpack = 'cd "$0"; apt-get -q download "$@"; for deb in *.deb; do dpkg-deb -x "$deb" .; done';
  await Promise.all([must('sh', ['-ec', unpack, work, ...debianPackages]), cluster.up('--workers', '0')]);
  guest = (await cluster.status()).members.find(({ name }) => name === 'master-3')!;
  namespace = (await must('ip', ['netns', 'identify', String(guest.pid)])).trim();
  await cluster.must('stop', guest.name);
}, patienceMs);
afterEach(kill);
afterAll(async () => {
  await cluster.destroy();
  rmSync(work, { recursive: true, force: true });
});

async function kill(): Promise<void> {
  if (emulated?.kill('SIGKILL')) await once(emulated, 'exit');
}

const ask = (args: string, input?: string) =>
  cluster.kubectl(`--server https://${guest.address}:${guest.ports.api} --request-timeout=30s ${args}`, input);

async function eventually(what: string, probe: () => Promise<unknown>): Promise<void> {
  const paced = () => new Promise((resolve) => setTimeout(resolve, 2_000)).then(probe);
  await waitFor(what, paced, patienceMs);
  console.log(`seen: ${what}`);
}

const hasRole = (...roles: string[]) =>
  eventually(roles.join(' or '), async () => roles.includes(JSON.parse(await ask('get --raw /debug/status')).role));

test.each(processors)('the pause program for $name waits, and exits with code 0 on SIGTERM', async ({ arch, qemu }) => {
  const file = join(work, `pause-${arch}`);
  const write = `const [, source, file, arch] = process.argv;
    import(source).then(({ pauseProgram }) => fs.writeFileSync(file, pauseProgram(arch), { mode: 0o755 }))`;
  const source = resolve(import.meta.dirname, '../../src/node-agent/images/pause-program.ts');
  await must(process.execPath, ['-e', write, source, file, arch]);
  const child = spawn(join(work, 'usr/bin', qemu[0]!), ['-strace', file]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let calls = '';
  child.stderr.on('data', (chunk) => (calls += chunk));
  await waitFor('the program to wait', async () => calls.includes('rt_sigtimedwait'));
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
});

test.each(processors)(
  'a master on $name joins, leads and restarts from its disk',
  { timeout: 4 * patienceMs },
  async ({ arch, qemu }) => {
    const program = join(work, arch);
    const make = 'await (await import(process.argv[1])).makeProgramFolder(...process.argv.slice(2))';
    const maker = resolve(import.meta.dirname, '../../tools/package/program-folder.ts');
    await must(process.execPath, ['--input-type=module', '-e', make, maker, program, arch, '1.0']);
    const data = join(cluster.dir, 'data', guest.name);
    const start = (life: string) => {
      const file = join(cluster.dir, 'logs', `${arch}-${life}.log`);
      const log = openSync(file, 'w');
      const [command, ...args] = [
        ...(namespace ? ['nsenter', `--net=/run/netns/${namespace}`] : []),
        ...[
          join(work, 'usr/bin', qemu[0]!),
          ...qemu.slice(1),
          join(program, 'node/bin/node'),
          join(program, 'dist/main.mjs'),
        ],
        ...['master', '--config', join(cluster.dir, 'config', `${guest.name}.json`)],
      ];
      emulated = spawn(command!, args, { cwd: cluster.dir, stdio: ['ignore', log, log] });
      closeSync(log);
      return () => readFileSync(file, 'utf8');
    };
    const write = (name: string) => {
      const object = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: name } });
      return eventually(`write ${name}`, () => ask('create --raw /api/v1/namespaces/default/configmaps -f -', object));
    };

    rmSync(data, { recursive: true });
    const firstLog = start('first');
    await hasRole('follower', 'leader');

    // master-1 misses a write, so once master-2 is gone only the emulated master can win an election.
    await cluster.must('kill', 'master-1');
    await write(`${arch}-joined`);
    await cluster.must('kill', 'master-2');
    await Promise.all([cluster.trimast('start', 'master-1'), hasRole('leader')]);
    await write(`${arch}-led`);

    // Restarts the emulated master. With master-2 down, no quorum could rebuild it, so its data must come from its own
    // disk.
    await kill();
    const secondLog = start('second');
    await eventually('the write after a restart', async () =>
      (await ask('get --raw /api/v1/namespaces/default/configmaps')).includes(`${arch}-led`),
    );
    expect(firstLog()).toContain('rebuilt from the others');
    expect(secondLog()).not.toContain('rebuilt from the others');
    expect(readdirSync(data).filter((name) => name.startsWith('corrupt-'))).toEqual([]);
    await cluster.must('start', 'master-2');
  },
);
