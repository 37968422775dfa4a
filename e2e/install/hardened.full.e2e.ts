/**
 * Checks the controls of docs/security/cis.md, by number, after `init --hardened` and the join of a master and a
 * worker.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import { exposureOf, makeInstalledMachines, masterProcess } from '../support/machines/installed.ts';
import type { Machine } from '../support/machines/machine.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-hardened-'));
let machines: MachineSet;
let first: Machine;
let second: Machine;
let worker: Machine;

beforeAll(async () => {
  machines = await makeInstalledMachines(folder, ['m1', 'm2', 'w1']);
  [first, second, worker] = machines.machines as [Machine, Machine, Machine];
  const output = await first.must('trimast', 'init', '--hardened');
  const line = (role: string) => new RegExp(`trimast join \\S+ --token ${role}\\.\\S+`).exec(output)![0].split(' ');
  await second.must(...line('master'));
  await worker.must(...line('worker'));
}, 900_000);
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Applies the object through the master that joined, so that each check also shows that this master inherited the
 * setting.
 */
async function apply(object: object): Promise<string> {
  await second.writeFile('/root/object.json', JSON.stringify(object));
  const { stdout, stderr } = await second.run('trimast', 'apply', '-f', '/root/object.json');
  return stdout + stderr;
}

const v1 = (kind: string, name: string, more: object, namespace = 'default') => ({
  ...{ apiVersion: 'v1', kind, metadata: { name, namespace } },
  ...more,
});

/** Runs a Node.js script on the second master, as a client of the cluster. */
const script = (code: string, ...args: string[]) => second.must('/opt/trimast/node/bin/node', '-e', code, ...args);

async function statusOf(url: string): Promise<number> {
  const get = `require('https').get(process.argv[1], { ca: fs.readFileSync('/etc/trimast/pki/ca.crt'), agent: false },
    (response) => process.stdout.write(String(response.resume().statusCode)))`;
  return Number(await script(get, url));
}

test('1.1, 4.1: other users cannot access the configuration, keys and data, and masters do not run as root', async () => {
  for (const machine of machines.machines) {
    const open = `find /etc/systemd/system/trimast-*.service -perm /077
      find /etc/trimast -type f ! -name '*.crt' -perm /037
      find /etc/trimast -type f \\( -name '*.key' -o -name kubeconfig -o -name agent.json -o -path '*/cni/*' \\) -perm /077
      find /etc/trimast /var/lib/trimast -maxdepth 0 -perm /027`;
    expect(await machine.must('sh', '-ec', open)).toBe('');
  }
  expect(await worker.must('find', '/etc/trimast', '!', '-user', 'root')).toBe('');
  for (const master of [first, second]) {
    expect(await master.must('stat', '-c', '%U %a', '/var/lib/trimast/master', '/etc/trimast/master.json')).toBe(
      'trimast 700\nroot 640\n',
    );
    expect(await masterProcess(master)).toEqual({ user: 'trimast', capabilities: '0' });
    expect(await exposureOf(master)).toBeLessThanOrEqual(3);
  }
});

test('1.2.1, 4.2.1: anonymous callers get health checks only', async () => {
  const paths = ['/readyz', '/livez', '/version', '/api/v1/namespaces', '/trimast/tokens'];
  const statuses = await Promise.all(paths.map((path) => statusOf(`https://${second.address}:6443${path}`)));
  expect(statuses).toEqual([200, 200, 401, 401, 401]);
  expect(await statusOf(`https://${worker.address}:10250/pods`)).toBe(401);
});

test('1.2.29, 4.2.12: the ports of a master and a worker refuse SHA-1 cipher suites, also after certificates are renewed', async () => {
  const handshakes = `
    const file = (name) => fs.readFileSync('/etc/trimast/pki/' + name);
    const identity = { ca: file('ca.crt'), cert: file('m2.crt'), key: file('m2.key'), maxVersion: 'TLSv1.2' };
    const attempt = (host, port, ciphers) => new Promise((resolve) => {
      const socket = tls.connect({ host, port, ciphers, ...identity }, () => resolve(socket.end() && 'accepted'));
      socket.on('error', () => resolve('refused'));
    });
    (async () => {
      for (const [host, port] of process.argv.slice(1).map((address) => address.split(':')))
        console.log(await attempt(host, port, 'ECDHE+AESGCM'), await attempt(host, port, 'SHA1'));
      process.exit();
    })()`;
  const ports = [...[6443, 6444, 6445, 2379].map((port) => `${second.address}:${port}`), `${worker.address}:10250`];
  const expected = 'accepted refused\n'.repeat(ports.length);
  expect(await script(handshakes, ...ports)).toBe(expected);
  await first.must('trimast', 'certs', 'renew');
  expect(await script(handshakes, ...ports)).toBe(expected);
}, 300_000);

test('1.2.3, 1.2.11, 5.2: admission denies external IPs, enforces pod security and sets imagePullPolicy to Always', async () => {
  const service = v1('Service', 'grab', { spec: { ports: [{ port: 80 }], externalIPs: ['192.0.2.1'] } });
  expect(await apply(service)).toContain('Use of external IPs is denied');
  const spec = { nodeSelector: { never: 'runs' }, containers: [{ name: 'main', image: 'app:1' }] };
  expect(await apply(v1('Pod', 'lax', { spec }))).toContain('violates PodSecurity "restricted:latest"');
  expect(await apply(v1('Pod', 'lax', { spec }, 'kube-system'))).toContain('lax created');
  const stored = JSON.parse(
    await second.must('trimast', 'get', 'pod', 'lax', '-n', 'kube-system', '-o', 'json'),
  ) as Pod;
  expect(stored.spec!.containers[0]!.imagePullPolicy).toBe('Always');
});

test('1.2.9: a flood of Events is refused', async () => {
  const flood = `
    const file = (name) => fs.readFileSync('/etc/trimast/pki/' + name);
    const session = http2.connect(process.argv[1], { ca: file('ca.crt'), cert: file('admin.crt'), key: file('admin.key') });
    const event = { metadata: { generateName: 'flood-' }, involvedObject: { kind: 'Pod', name: 'a', namespace: 'kube-public' } };
    const post = () => new Promise((resolve) => {
      const headers = { ':method': 'POST', ':path': '/api/v1/namespaces/kube-public/events', 'content-type': 'application/json' };
      session.request(headers).setEncoding('utf8').on('data', resolve).end(JSON.stringify(event));
    });
    (async () => {
      let refusal;
      for (let round = 0; round < 100 && !refusal; round++)
        refusal = (await Promise.all(Array.from({ length: 100 }, post))).find((body) => body.includes('limit reached'));
      console.log(refusal);
      process.exit();
    })()`;
  expect(await script(flood, `https://${second.address}:6443`)).toContain('on type Namespace for key kube-public');
}, 300_000);

test('1.2.30, 4.2.5, 4.2.13, 4.2.14: pods run with seccomp, a PID limit and a token that is valid for one hour', async () => {
  const print =
    'grep Seccomp: /proc/self/status; cut -d. -f2 /var/run/secrets/kubernetes.io/serviceaccount/token; echo; sleep 3600';
  const container = {
    name: 'main',
    image: 'trimast.local/busybox:latest',
    imagePullPolicy: 'Never',
    command: ['sh', '-c', print],
  };
  const securityContext = {
    ...{ runAsNonRoot: true, runAsUser: 1_000, allowPrivilegeEscalation: false },
    ...{ capabilities: { drop: ['ALL'] }, seccompProfile: { type: 'RuntimeDefault' } },
  };
  await apply(v1('Pod', 'strict', { spec: { containers: [{ ...container, securityContext }] } }));
  await apply(v1('Pod', 'plain', { spec: { containers: [container] } }, 'kube-system'));
  for (const pod of [['strict'], ['plain', '-n', 'kube-system']]) {
    const read = async () =>
      /Seccomp:\s*(\d)\n(\S+)/.exec((await second.run('trimast', 'logs', ...pod)).stdout) ?? false;
    const [, seccomp, claims] = await waitFor('the pod to print', read, 120_000);
    const { exp, iat } = JSON.parse(Buffer.from(claims!, 'base64url').toString());
    expect([seccomp, exp - iat]).toEqual(['2', 3_607]);
  }
  expect(await worker.must('sh', '-c', 'find /sys/fs/cgroup -path "*trimast/*" -name pids.max | xargs cat')).toContain(
    '4096',
  );
  expect(await worker.must('cat', '/etc/trimast/agent.json')).toContain('streamIdleTimeoutMs');
}, 300_000);

test('1.2.16, 1.2.27, 3.2: a Secret is audited, and its value appears in neither the audit log nor the data directory', async () => {
  const value = 'planted-value-of-a-secret';
  await apply(v1('Secret', 'planted', { stringData: { value } }));
  const log = '/var/log/trimast/audit/audit.log';
  await waitFor('the audit event', async () => (await second.run('grep', '-q', 'secrets/planted', log)).code === 0);
  const search = ['-e', value, '-e', Buffer.from(value).toString('base64')];
  expect(await second.run('grep', '-rl', ...search, log, '/var/lib/trimast/master')).toMatchObject({
    code: 1,
    stdout: '',
  });
});

test('doctor gets a report from all three members, without a permission error', async () => {
  const { stdout } = await first.run('trimast', 'doctor');
  expect(stdout).toContain('3 members reported');
  expect(stdout).not.toMatch(/EACCES|EPERM|not permitted/);
}, 300_000);
