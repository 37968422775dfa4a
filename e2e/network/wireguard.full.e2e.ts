/** Checks pod traffic encryption with packet captures on the nodes' links. Needs root, wireguard-tools and tcpdump. */
import { execFile, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod, Service } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import type { ConnectionReport } from '../support/steady-connection.ts';

const run = promisify(execFile);
const cluster = new Cluster();
const keyAnnotation = 'network.trimast.io/wireguard-public-key';
const bigBytes = 2_000_000;
/** Distinguishes the client pod's process from those of other clusters on this machine. */
const clientSeconds = String(randomInt(1e8, 1e9));
const serve = (port: number) =>
  `mkdir /w; echo planted-reply > /w/index.html; head -c ${bigBytes} /dev/zero > /w/big; exec httpd -f -p ${port} -h /w`;

const pod = (name: string, nodeName: string, script: string, spec: object = {}, container: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: {
    nodeName,
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sh', '-c', script], ...container }],
    ...spec,
  },
});
const service = (name: string, targetPort: number) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: {
    type: 'NodePort',
    ipFamilyPolicy: 'RequireDualStack',
    selector: { app: name },
    ports: [{ port: 80, targetPort }],
  },
});
const items = [
  pod('client', 'worker-1', `exec sleep ${clientSeconds}`),
  pod(
    'web',
    'worker-2',
    `nc -ll -p 7000 -e cat & ${serve(8080)}`,
    {},
    { ports: [{ containerPort: 8080, hostPort: 8088 }] },
  ),
  pod('host-web', 'worker-2', serve(8090), { hostNetwork: true }),
  service('web', 8080),
  service('host-web', 8090),
];

/**
 * Maps each place to its network namespace file. The places are the `client` pod, the workers, and this host as
 * `outside`.
 */
const namespaces: Record<string, string> = { outside: `/proc/${process.pid}/ns/net` };
const inside = async (place: string, ...command: string[]) =>
  (await run('nsenter', [`--net=${namespaces[place]}`, ...command], { maxBuffer: 2 * bigBytes })).stdout;
const get = (place: string, url: string) => inside(place, 'timeout', '10', 'busybox', 'wget', '-q', '-O', '-', url);
const url = (host: string, port: number) => `http://${isIPv6(host) ? `[${host}]` : host}:${port}/`;
const podIps = async (name: string) =>
  (await cluster.json<Pod>(`get pod ${name}`)).status!.podIPs!.map(({ ip }) => ip!);
const node = (name: string) => cluster.json<Node>(`get node ${name}`);
const keyOf = async (name: string) => (await node(name)).metadata!.annotations?.[keyAnnotation];
const addressesOf = async (name: string) =>
  (await node(name)).status!.addresses!.filter(({ type }) => type === 'InternalIP').map(({ address }) => address);
const deviceOf = async (name: string) => /trimast-wg\w+/.exec(await inside(name, 'ip', 'link'))?.[0];
const reachesWeb = async () => {
  const [address] = await podIps('web');
  await waitFor('a reply from the other node', () => get('client', url(address!, 8080)));
};

function processWith(commandLine: string): string | undefined {
  return readdirSync('/proc').find((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim().endsWith(commandLine);
    } catch {
      // The entry is not a process, or the process has exited.
      return false;
    }
  });
}

function sendDatagram(place: string, host: string, text: string): Promise<string> {
  const script = `const s = require('dgram').createSocket('${isIPv6(host) ? 'udp6' : 'udp4'}');
    s.send('${text}', 9, '${host}', () => s.close());`;
  return inside(place, process.execPath, '-e', script);
}

/**
 * Returns the marker strings (`planted-*`) captured in clear text on a worker's link during `work`. A final datagram
 * between the hosts proves that the capture works.
 */
async function plantedTexts(worker: string, work: () => Promise<unknown>): Promise<string[]> {
  const [end] = await addressesOf('worker-2');
  const command = ['tcpdump', '-i', 'eth0', '--immediate-mode', '-s', '2000', '-B', '16384', '-U', '-w', '-'];
  const tcpdump = spawn('nsenter', [`--net=${namespaces[worker]}`, ...command]);
  let [captured, messages] = ['', ''];
  tcpdump.stdout.setEncoding('latin1').on('data', (text: string) => (captured += text));
  tcpdump.stderr.setEncoding('utf8').on('data', (text: string) => (messages += text));
  try {
    await waitFor('tcpdump to listen', async () => messages.includes('listening on'));
    await work();
    await sendDatagram('worker-1', end!, 'end-of-capture');
    await waitFor('the end of the capture', async () => captured.includes('end-of-capture'));
  } finally {
    tcpdump.kill();
  }
  return [...new Set(captured.match(/planted-[a-z0-9-]+/g))].sort();
}

/**
 * Sends requests from worker-1 and its client pod to pods on worker-2, directly and through Services, host ports and
 * node ports. Returns the marker strings of the requests and of the reply.
 */
async function useEveryPath(): Promise<string[]> {
  const [web, first, second] = await Promise.all([podIps('web'), addressesOf('worker-1'), addressesOf('worker-2')]);
  const pods = (await cluster.json<Service>('get service web')).spec!;
  const hosts = (await cluster.json<Service>('get service host-web')).spec!;
  const planted = ['planted-reply'];
  for (const [index, family] of ['v4', 'v6'].entries()) {
    const paths = {
      'pod-to-pod': ['client', url(web[index]!, 8080)],
      'pod-to-service': ['client', url(pods.clusterIPs![index]!, 80)],
      'pod-to-host-network': ['client', url(second[index]!, 8090)],
      'pod-to-host-service': ['client', url(hosts.clusterIPs![index]!, 80)],
      'pod-to-host-port': ['client', url(second[index]!, 8088)],
      'pod-to-node-port': ['client', url(second[index]!, pods.ports![0]!.nodePort!)],
      'node-to-pod': ['worker-1', url(web[index]!, 8080)],
      'node-to-service': ['worker-1', url(pods.clusterIPs![index]!, 80)],
      'node-to-host-service': ['worker-1', url(hosts.clusterIPs![index]!, 80)],
      'forwarded-to-pod': ['outside', url(first[index]!, pods.ports![0]!.nodePort!)],
      'forwarded-to-host-network': ['outside', url(first[index]!, hosts.ports![0]!.nodePort!)],
    } as const;
    for (const [name, [from, target]] of Object.entries(paths)) {
      const text = `planted-${name}-${family}`;
      const request = `${target}?${text}`;
      const reply = await waitFor(text, () => get(from, request), 30_000);
      expect(reply.trim()).toBe('planted-reply');
      planted.push(text);
    }
  }
  return planted.sort();
}

/** Keeps one TCP connection between the nodes busy during `work`. */
async function withConnection(work: () => Promise<unknown>): Promise<ConnectionReport> {
  const program = join(import.meta.dirname, '../support/steady-connection.ts');
  const [address] = await podIps('web');
  const child = spawn('nsenter', [`--net=${namespaces.client}`, process.execPath, program, address!, '7000']);
  try {
    await once(child.stdout, 'data');
    await work();
    child.stdin.end();
    return JSON.parse(String(await once(child.stdout, 'data')));
  } finally {
    child.kill();
  }
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '2', '--ip-family', 'dual', '--encrypt-pod-traffic');
  await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  // Adds an IPv6 EndpointSlice manually, because a host network pod reports only its node's first address.
  const slice = {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: 'host-web-v6', labels: { 'kubernetes.io/service-name': 'host-web' } },
    addressType: 'IPv6',
    endpoints: [{ addresses: (await addressesOf('worker-2')).filter(isIPv6), nodeName: 'worker-2' }],
    ports: [{ name: '', port: 8090 }],
  };
  await cluster.kubectl('apply -f -', JSON.stringify(slice));
  await cluster.kubectl('wait --for=condition=Ready pod --all --timeout=90s');
  namespaces.client = `/proc/${await waitFor('the client', async () => processWith(`sleep ${clientSeconds}`))}/ns/net`;
  const { members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8'));
  for (const { name, namespace } of members) namespaces[name] = `/run/netns/${namespace}`;
  // Enables strict reverse path filtering, as some distributions do.
  for (const worker of ['worker-1', 'worker-2'])
    await inside(worker, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter');
});
afterAll(() => cluster.destroy());

test("no path between the nodes carries the test's marker strings in clear text", async () => {
  const seen = await plantedTexts('worker-2', async () => {
    await useEveryPath();
    expect(await cluster.kubectl('get --raw /api/v1/namespaces/default/services/web:80/proxy/')).toContain('planted');
  });
  expect(seen).toEqual([]);
});

test('the pod MTU leaves space for the tunnel headers, and large transfers arrive', async () => {
  expect(await inside('client', 'ip', 'link', 'show', 'eth0')).toContain('mtu 1420');
  for (const address of await podIps('web'))
    expect(await get('client', `${url(address, 8080)}big`)).toHaveLength(bigBytes);
});

test('doctor and net check find the tunnels working', async () => {
  expect((await cluster.trimast('doctor')).stdout).toContain('pod traffic is encrypted with WireGuard');
  await cluster.must('net', 'check');
});

test("a node cannot replace another node's WireGuard key", async () => {
  const patch = JSON.stringify({ metadata: { annotations: { [keyAnnotation]: await keyOf('worker-1') } } });
  const asNode = ['--as=system:node:worker-1', '--as-group=system:nodes'];
  const { stderr } = await cluster.tryKubectl([...asNode, 'patch', 'node', 'worker-2', '--type=merge', '-p', patch]);
  expect(stderr).toContain('Forbidden');
});

test('traffic and DNS continue while an agent is down, and its restart keeps the WireGuard device and an open connection', async () => {
  const before = [
    await keyOf('worker-1'),
    await inside('worker-1', 'ip', '-o', 'link', 'show', (await deviceOf('worker-1'))!),
  ];
  const report = await withConnection(async () => {
    await cluster.must('kill', 'worker-1');
    await reachesWeb();
    const dns = (await cluster.json<Service>('get service kube-dns -n kube-system')).spec!.clusterIP!;
    const lookup = ['timeout', '3', 'busybox', 'nslookup', 'web.default.svc.cluster.local', dns];
    await waitFor('the next node to answer', async () => (await inside('client', ...lookup)).includes('Name:'));
    await cluster.must('start', 'worker-1');
    await waitFor('the agent', () => cluster.kubectl('exec client -- true'));
  });
  expect(report.ended).toBeUndefined();
  const after = [
    await keyOf('worker-1'),
    await inside('worker-1', 'ip', '-o', 'link', 'show', (await deviceOf('worker-1'))!),
  ];
  expect(after).toEqual(before);
});

test('a key is rotated on request without breaking an open connection', async () => {
  const old = await keyOf('worker-2');
  const report = await withConnection(async () => {
    await cluster.kubectl('annotate node worker-2 network.trimast.io/rotate-wireguard-key=now');
    await waitFor('a new key', async () => (await keyOf('worker-2')) !== old);
    const key = (await keyOf('worker-2'))!;
    const device = (await deviceOf('worker-1'))!;
    await waitFor(
      'the peer to use it',
      async () => (await inside('worker-1', 'wg', 'show', device, 'peers')).trim() === key,
    );
    await reachesWeb();
  });
  expect(report.ended).toBeUndefined();
  expect((await node('worker-2')).metadata!.annotations).not.toHaveProperty([
    'network.trimast.io/rotate-wireguard-key',
  ]);
});

/** Sends marker strings as UDP datagrams, because a failed TCP handshake would send no payload and hide a leak. */
async function sendToSecondWorker(): Promise<void> {
  for (const address of [...(await podIps('web')), ...(await addressesOf('worker-2'))])
    await sendDatagram('client', address, 'planted-datagram');
}

test('nothing is sent in clear text to a node without a key, and doctor names that node', async () => {
  await cluster.must('stop', 'worker-2');
  await cluster.kubectl(`annotate node worker-2 ${keyAnnotation}-`);
  const device = (await deviceOf('worker-1'))!;
  await waitFor('the peer to go', async () => (await inside('worker-1', 'wg', 'show', device, 'peers')) === '');
  expect(await plantedTexts('worker-1', sendToSecondWorker)).toEqual([]);
  expect((await cluster.trimast('doctor')).stdout).toContain('node worker-2 has no WireGuard key');
  await cluster.must('start', 'worker-2');
  await reachesWeb();
});

test('nothing is sent in clear text when the WireGuard device is deleted while the agent is down', async () => {
  await cluster.must('stop', 'worker-1');
  await inside('worker-1', 'ip', 'link', 'delete', (await deviceOf('worker-1'))!);
  expect(await plantedTexts('worker-1', sendToSecondWorker)).toEqual([]);
  // Control case: without the nftables table that blocks clear text, the same datagrams follow the default route.
  await inside('worker-1', 'nft', 'delete', 'table', 'inet', 'trimast-wireguard');
  expect((await plantedTexts('worker-1', sendToSecondWorker))[0]).toMatch(/^planted-datagram/);
  await cluster.must('start', 'worker-1');
  await reachesWeb();
});

async function setEncryption(encryption: 'wireguard' | 'none'): Promise<void> {
  await cluster.must('config', 'set', `network.encryption=${encryption}`);
  for (const worker of ['worker-1', 'worker-2'])
    await waitFor(`${worker} to switch`, async () => ((await keyOf(worker)) === undefined) === (encryption === 'none'));
  await reachesWeb();
}

test("with encryption turned off, every path carries the test's marker strings in clear text", async () => {
  const report = await withConnection(() => setEncryption('none'));
  expect(report.ended).toBeUndefined();
  let planted: string[] = [];
  const seen = await plantedTexts('worker-2', async () => {
    planted = await useEveryPath();
  });
  expect(seen).toEqual(expect.arrayContaining(planted));
  expect(await deviceOf('worker-1')).toBeUndefined();
});

test('enabling encryption in a running cluster keeps connections open, and works for pods that still have an MTU of 1500', async () => {
  const older = [pod('old-client', 'worker-1', 'exec sleep 3600'), pod('old-web', 'worker-2', serve(8080))];
  await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: older }));
  await cluster.kubectl('wait --for=condition=Ready pod --all --timeout=90s');
  expect(await cluster.kubectl('exec old-web -- ip link show eth0')).toContain('mtu 1500');
  const report = await withConnection(() => setEncryption('wireguard'));
  expect(report.ended).toBeUndefined();
  expect(await plantedTexts('worker-2', useEveryPath)).toEqual([]);
  for (const address of await podIps('old-web'))
    expect(await cluster.kubectl(`exec old-client -- timeout 30 wget -q -O - ${url(address, 8080)}big`)).toHaveLength(
      bigBytes,
    );
});

test('"trimast down" leaves no wireguard-go process behind', async () => {
  const devices = [await deviceOf('worker-1'), await deviceOf('worker-2')];
  expect(devices).not.toContain(undefined);
  await cluster.must('down', '--grace-period', '0');
  await waitFor('the processes to end', async () => !devices.some((name) => processWith(`wireguard-go ${name}`)));
});
