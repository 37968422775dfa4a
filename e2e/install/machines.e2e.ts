/**
 * Installs three masters and two workers on five empty machines with one command each, and runs pods that use the
 * cluster.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-machines-'));
let machines: MachineSet;

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root);
  machines = await MachineSet.create(join(folder, 'set'), {
    names: ['m1', 'm2', 'm3', 'w1', 'w2'],
    root,
    hostFolders: [repository],
  });
});
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const run = (machine: string, ...args: string[]) => machines.get(machine).must(...trimastCommand, ...args);
const refusal = async (machine: string, ...args: string[]) =>
  (await machines.get(machine).run(...trimastCommand, ...args)).stderr;

/** Returns the arguments of the join command that `init` printed for the role. */
function pasted(output: string, role: string): string[] {
  const [, line] = new RegExp(`trimast (join \\S+ --token ${role}\\.\\S+)`).exec(output) ?? [];
  return line!.split(' ');
}

const nodes = async (machine: string) =>
  JSON.parse(await run(machine, 'get', 'nodes', '-o', 'json')).items.map(
    ({ metadata }: { metadata: { name: string } }) => metadata.name,
  );

/**
 * `web` serves on one worker. `client` runs on the other, requests `web` by name, and then calls the API with
 * certificate verification.
 */
function manifest(): string {
  const container = { name: 'main', image: 'trimast.local/busybox:latest', imagePullPolicy: 'IfNotPresent' };
  const ask = `
    const { KUBERNETES_SERVICE_HOST: host, CA: ca, TOKEN: token } = process.env;
    const headers = { authorization: 'Bearer ' + token };
    require('https').get({ host, path: '/api/v1/namespaces/default/pods/web', ca, headers, agent: false }, (response) => {
      console.log('API:', response.statusCode);
      response.resume();
    });`;
  const client = `
    until timeout 2 wget -q -O - http://web; do sleep 0.2; done
    cd /var/run/secrets/kubernetes.io/serviceaccount
    CA="$(cat ca.crt)" TOKEN="$(cat token)" exec chroot /host "$0" -e "$1"`;
  const pod = (name: string, nodeName: string, spec: object) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { app: name } },
    spec: { nodeName, restartPolicy: 'Never', ...spec },
  });
  const serve = 'mkdir /tmp/www && echo hello >/tmp/www/index.html && exec httpd -f -p 8080 -h /tmp/www';
  const volumeMounts = [{ name: 'host', mountPath: '/host' }];
  const items = [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web' },
      spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] },
    },
    pod('web', 'w1', { containers: [{ ...container, command: ['sh', '-c', serve] }] }),
    pod('client', 'w2', {
      volumes: [{ name: 'host', hostPath: { path: '/' } }],
      containers: [{ ...container, volumeMounts, command: ['sh', '-c', client, process.execPath, ask] }],
    }),
  ];
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

test('after init and four joins, pods resolve names and reach the API and each other', async () => {
  const output = await run('m1', 'init');
  const [asMaster, asWorker] = [pasted(output, 'master'), pasted(output, 'worker')];
  // Joins concurrently, as machines started by a provisioning tool would.
  await Promise.all([
    ...['m2', 'm3'].map((name) => run(name, ...asMaster)),
    ...['w1', 'w2'].map((name) => run(name, ...asWorker)),
  ]);
  expect((await nodes('m3')).sort()).toEqual(['w1', 'w2']);

  await machines.get('m1').writeFile('/root/pods.json', manifest());
  await run('m1', 'apply', '-f', '/root/pods.json');
  const log = await waitFor(
    'the client to be done',
    async () => {
      const { stdout } = await machines.get('m2').run(...trimastCommand, 'logs', 'client');
      return stdout.includes('API:') && stdout;
    },
    60_000,
  );
  // Earlier lines may report that the Service did not exist yet. The 403 shows that the pod's token authenticates but
  // has no permissions.
  expect(log.trim().split('\n').slice(-2)).toEqual(['hello', 'API: 403']);
  // Waits for the client pod to finish, because a worker can leave only if its pods have ended or a controller will
  // recreate them.
  await waitFor('the client to have ended', async () => {
    const { status } = JSON.parse(await run('m1', 'get', 'pod', 'client', '-o', 'json'));
    return status.phase === 'Succeeded';
  });
});

test('doctor gets a report from every member and finds no problem with ports, MTU or certificates', async () => {
  const { stdout } = await machines.get('m1').run(...trimastCommand, 'doctor');
  expect(stdout).toMatch(/5 members reported[\s\S]*ok +ports[\s\S]*ok +mtu[\s\S]*ok +certificates/);
});

test('commands run on the wrong machine or at the wrong time are refused with an explanation', async () => {
  const line = (await run('m1', 'token', 'create')).trim().split(' ').slice(1);
  expect(await refusal('w1', ...line)).toContain('a worker already');
  expect(await refusal('m2', 'init')).toContain('a master already');
  expect(await refusal('m2', 'reset')).toContain('"trimast leave" first');
  expect(await refusal('w1', 'leave')).toContain('default/web');
  expect(await refusal('w1', 'member', 'remove', 'm3')).toContain('run the command on a master, or pass --kubeconfig');
});

test('a worker that left and was reset rejoins under its name, as does a destroyed master', async () => {
  await run('w2', 'leave');
  expect(await nodes('m1')).toEqual(['w1']);
  await run('w2', 'reset');
  const left = await machines
    .get('w2')
    .must(
      'sh',
      '-c',
      'ls /etc/trimast /var/lib/trimast /run/trimast 2>/dev/null; nft list tables; ip route show proto 84; grep -c /run/trimast /proc/self/mountinfo || true',
    );
  expect(left.trim()).toBe('0');
  await machines.get('m3').burn();
  await machines.get('m3').powerOn();
  const [worker, master] = await Promise.all(
    ['--worker', '--master'].map(async (role) => (await run('m1', 'token', 'create', role)).trim().split(' ').slice(1)),
  );
  await Promise.all([run('w2', ...worker!), run('m3', ...master!)]);
  expect((await nodes('m3')).sort()).toEqual(['w1', 'w2']);
});
