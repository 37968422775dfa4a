/** Tests machines behind one-to-one NAT that set themselves up from the user data in docs/install/cloud-vms.md. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readYaml } from '../../src/lib/yaml/index.ts';
import { traefikImage } from '../support/addon-images.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, launcher, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { Nat, publicAddress } from '../support/machines/nat.ts';
import { must, type Output, succeeded } from '../support/machines/run.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-cloud-vms-'));
const kubeconfig = join(folder, 'kubeconfig');
const manual = readFileSync(join(dirname(launcher), 'docs/install/cloud-vms.md'), 'utf8');
const slowly = { interval: 2_000, timeout: 240_000 };
const timeoutMs = 900_000;
let machines: MachineSet;
let nat: Nat;
let archive: string;
let m1: Machine, m2: Machine, m3: Machine, w1: Machine;
let masterToken: string, workerToken: string;

interface UserData {
  readonly write_files: readonly [{ readonly path: string; readonly permissions: string; readonly content: string }];
  readonly runcmd: readonly [readonly string[]];
}

const trimast = (machine: Machine, ...args: string[]) => machine.must(...trimastCommand, ...args);

/** Does what cloud-init does with the manual's example. `changes` replaces fields of the file. */
async function boot(machine: Machine, command: 'init' | 'join', changes: object = {}): Promise<Output> {
  const example = /```yaml\n(#cloud-config[^`]+)```/.exec(manual)![1]!;
  const text = example
    .replaceAll('10.0.0.', '192.168.50.')
    .replace('203.0.113.11', publicAddress(machine))
    .replace('TOKEN', masterToken)
    .replace(' init,', ` ${command},`);
  const { write_files: files, runcmd } = readYaml(text) as UserData;
  await machine.writeFile(files[0].path, JSON.stringify({ ...JSON.parse(files[0].content), ...changes }));
  await machine.must('chmod', files[0].permissions, files[0].path);
  return machine.run('env', '-u', 'TRIMAST_ADDONS', ...trimastCommand, ...runcmd[0].slice(1));
}

const bootMasters = () =>
  Promise.all([boot(m3, 'join'), boot(m2, 'join'), boot(m1, 'init', { cluster: { workerToken } })]);

async function kubectl(...args: string[]): Promise<string> {
  const command = ['kubectl', '--kubeconfig', kubeconfig, '--cache-dir', join(folder, 'cache'), ...args];
  return succeeded(command, await nat.client(...command));
}

const externalIps = async (address: string) => {
  const template = 'jsonpath={.items[*].status.addresses[?(@.type=="ExternalIP")].address}';
  return (await kubectl('--server', `https://${address}:6443`, 'get', 'nodes', '-o', template)).split(' ');
};

async function certificateOf(machine: Machine, name = machine.name): Promise<X509Certificate> {
  return new X509Certificate(await machine.readFile(`/etc/trimast/pki/${name}.crt`));
}

/** Describes the host's configuration, keys and running services. */
const fingerprint = (machine: Machine) =>
  machine.must('sh', '-c', 'find /etc/trimast /run/trimast/*.pid -type f | sort | xargs sha256sum');

beforeAll(async () => {
  archive = await traefikImage();
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root);
  const options = { names: ['m1', 'm2', 'm3', 'w1'], root, hostFolders: [dirname(launcher), dirname(archive)] };
  machines = await MachineSet.create(join(folder, 'set'), { ...options, losesUnsyncedWrites: true });
  [m1, m2, m3, w1] = machines.machines as [Machine, Machine, Machine, Machine];
  nat = new Nat(machines);
  await nat.create();
  masterToken = (await must(launcher, ['token', 'generate', '--master'])).trim();
  workerToken = (await must(launcher, ['token', 'generate', '--worker'])).trim();
}, timeoutMs);

afterAll(async () => {
  await nat?.remove();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
}, 120_000);

test('a joiner without a first master gives up after its time limit, and leaves nothing behind', async () => {
  const { code, stdout, stderr } = await boot(m2, 'join', { wait: '2s' });
  expect(stdout).toMatch(/Waiting up to 2s.*\n.*nothing is listening on port 6443 of 192.168.50.11/);
  expect([code, stderr]).toEqual([1, expect.stringContaining('gave up after waiting 2s')]);
  expect((await m2.run('test', '-e', '/etc/trimast')).code).toBe(1);
}, 120_000);

test(
  'three machines that start together form one cluster, and no secret is printed or logged',
  async () => {
    const outputs = await bootMasters();
    for (const output of outputs) console.log(succeeded(['boot'], output));
    expect((await trimast(m2, 'member', 'list')).match(/\b(leader|voter)\b/g)).toHaveLength(3);
    const tokens = JSON.parse(await trimast(m3, 'token', 'list', '-o', 'json'));
    expect(tokens).toMatchObject([{ role: 'worker', id: workerToken.split('.')[1] }]);
    const logs = await Promise.all(
      [m1, m2, m3].map((one) => one.must('sh', '-c', 'cat /var/log/trimast/*.log /etc/trimast/*.json')),
    );
    for (const token of [masterToken, workerToken])
      expect(JSON.stringify([outputs, logs]).includes(token.split('.')[2]!)).toBe(false);
  },
  timeoutMs,
);

test(
  'kubectl reaches every master from outside, and the hosts work without hairpinning',
  async () => {
    await trimast(m2, 'user', 'add', 'ann', '--role', 'cluster-admin', '--file', '/root/ann');
    writeFileSync(kubeconfig, await m2.readFile('/root/ann'));
    expect(await kubectl('config', 'view')).toContain(`server: https://${publicAddress(m2)}:6443`);
    const addresses = [m1, m2, m3].map(publicAddress);
    for (const address of addresses) expect(await externalIps(address)).toEqual(addresses);
    await expect(externalIps(m1.address)).rejects.toThrow('unreachable');
    expect((await m1.run('busybox', 'nc', '-w', '3', publicAddress(m1), '6443')).code).not.toBe(0);
    expect(await trimast(m1, 'get', 'nodes', '--kubeconfig', '/etc/trimast/kubeconfig')).toContain('m3');
    expect((await certificateOf(m1, 'node-m1')).checkIP(publicAddress(m1))).toBeUndefined();
  },
  timeoutMs,
);

test(
  'an Ingress lists the public addresses, and serves each from outside',
  async () => {
    await Promise.all([m1, m2, m3].map((machine) => trimast(machine, 'image', 'load', archive)));
    // New pods do not wait for the back-off of the failed pulls.
    await kubectl('delete', 'pods', '--all', '--namespace=trimast-ingress', '--grace-period=1');
    const serve = 'mkdir /w && echo hello >/w/index.html && exec httpd -f -p 8080 -h /w';
    await kubectl(
      'run',
      'web',
      '--image=trimast.local/busybox:latest',
      '--image-pull-policy=Never',
      '--command',
      '--',
      'sh',
      '-c',
      serve,
    );
    await kubectl('expose', 'pod', 'web', '--port=8080');
    await kubectl('create', 'ingress', 'web', '--rule=shop.test/*=web:8080');
    const addresses = [m1, m2, m3].map(publicAddress);
    const listed = () => kubectl('get', 'ingress', 'web', '-o', 'jsonpath={.status.loadBalancer.ingress[*].ip}');
    await expect.poll(async () => (await listed()).split(' ').sort(), slowly).toEqual(addresses);
    for (const address of addresses) {
      const get = () =>
        nat.client('curl', '-sS', '-m', '10', '--noproxy', '*', '-H', 'Host: shop.test', `http://${address}/`);
      await expect.poll(get, slowly).toMatchObject({ stdout: 'hello\n' });
    }
  },
  timeoutMs,
);

test(
  'the same files change nothing, and a different file is refused with its differences',
  async () => {
    const before = await Promise.all([m1, m2, m3].map(fingerprint));
    for (const output of await bootMasters()) expect(succeeded(['boot'], output)).toContain('Nothing was changed');
    const { code, stderr } = await boot(m1, 'init', {
      externalAddress: '203.0.113.99',
      cluster: { podCidr: '10.7.0.0/16' },
    });
    expect(code).toBe(1);
    expect(stderr).toContain('externalAddress: "203.0.113.99" in the file, "203.0.113.11" on this host');
    expect(stderr).toContain('cluster.podCidr: "10.7.0.0/16" in the file, "10.128.0.0/16" on this host');
    expect(await Promise.all([m1, m2, m3].map(fingerprint))).toEqual(before);
  },
  timeoutMs,
);

test(
  "a worker joins with the worker token, but not with a master's public address",
  async () => {
    const refused = await boot(w1, 'join', { token: workerToken, externalAddress: publicAddress(m3) });
    expect(refused.stderr).toContain(`the external address ${publicAddress(m3)} belongs to master m3`);
    succeeded(['boot'], await boot(w1, 'join', { token: workerToken }));
    expect(await externalIps(publicAddress(m1))).toContain(publicAddress(w1));
    expect((await boot(w1, 'join', { token: workerToken })).stdout).toContain('Nothing was changed');
  },
  timeoutMs,
);

test(
  'an edited external address replaces the old one in the certificate and the Node',
  async () => {
    const moved = '203.0.113.33';
    await nat.map(moved, m3);
    const files = ['/etc/trimast/master.json', '/etc/trimast/agent.json'];
    await m3.must('sed', '-i', `s/${publicAddress(m3)}/${moved}/`, ...files);
    await m3.must('sync', ...files, '/etc/trimast');
    await m3.powerOff();
    await m3.powerOn();
    await m3.daemon('trimast', ...trimastCommand, 'run');
    await expect.poll(() => externalIps(moved).catch(String), slowly).toContain(moved);
    await expect.poll(async () => (await certificateOf(m3)).checkIP(publicAddress(m3)), slowly).toBeUndefined();
  },
  timeoutMs,
);

test(
  'a re-created first machine creates no second cluster, whether the others respond or not, and can join',
  async () => {
    await m1.burn();
    await m1.powerOn();
    expect((await boot(m1, 'init')).stderr).toMatch(/192.168.50.1[23] is a master of an existing cluster/);
    await m1.must('ip', 'route', 'add', 'unreachable', '192.168.50.12/31');
    expect((await boot(m1, 'init', { wait: '2s' })).stderr).toContain('No cluster was created');
    await m1.must('ip', 'route', 'delete', 'unreachable', '192.168.50.12/31');
    expect((await m1.run('test', '-e', '/etc/trimast')).code).toBe(1);
    const token = /--token (\S+)/.exec(await trimast(m2, 'token', 'create', '--master'))![1];
    succeeded(['boot'], await boot(m1, 'join', { token }));
    expect((await trimast(m1, 'member', 'list')).match(/\b(leader|voter)\b/g)).toHaveLength(3);
    expect(await trimast(m1, 'token', 'list')).toContain(workerToken.split('.')[1]);
  },
  timeoutMs,
);

test(
  'the public addresses stay in the certificates through a CA rotation',
  async () => {
    const former = new X509Certificate(await m1.readFile('/etc/trimast/pki/ca.crt'));
    await trimast(m1, 'certs', 'authority', 'replace');
    for (const machine of [m1, m2]) {
      const certificate = await certificateOf(machine);
      expect(certificate.verify(former.publicKey)).toBe(false);
      expect(certificate.checkIP(publicAddress(machine))).toBeDefined();
    }
  },
  timeoutMs,
);
