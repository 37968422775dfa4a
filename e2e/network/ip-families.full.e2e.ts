/**
 * Tests an IPv6-only cluster and a dual-stack cluster with tunnels. Needs root, because nodes are network namespaces.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeList, Pod, PodList, Service } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { ask } from '../support/http-load.ts';

const run = promisify(execFile);

const web = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: web } } }
      containers:
      - name: main
        image: trimast.local/busybox
        command: [sh, -c, 'mkdir /w; hostname > /w/index.html; exec httpd -f -p 8080 -h /w']
        ports: [{ containerPort: 8080, hostPort: 8088 }]
        readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { type: LoadBalancer, ipFamilyPolicy: PreferDualStack, selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] }
`;

/** A minimal gRPC health server. Its response consists of the compression flag, the length and `status: SERVING`. */
const health = `
require('http2').createServer().on('stream', (stream) => {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
}).listen(9000, '::');`;
const probed = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'probed' },
  spec: {
    terminationGracePeriodSeconds: 1,
    volumes: [{ name: 'host', hostPath: { path: '/' } }],
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['chroot', '/host', process.execPath, '-e', health],
        volumeMounts: [{ name: 'host', mountPath: '/host' }],
        readinessProbe: { grpc: { port: 9000 }, periodSeconds: 1 },
      },
    ],
  },
};

const urlHost = (address: string) => (isIPv6(address) ? `[${address}]` : address);

function tour(cluster: Cluster, families: readonly ('IPv4' | 'IPv6')[]): void {
  const pods = async () => (await cluster.json<PodList>('get pods -l app=web')).items;
  const service = () => cluster.json<Service>('get service web');
  const familyOf = (address: string) => (isIPv6(address) ? 'IPv6' : 'IPv4');
  const get = async (from: Pod, host: string, port: number) =>
    (await cluster.kubectl(`exec ${from.metadata!.name} -- wget -q -O - http://${urlHost(host)}:${port}/`)).trim();

  test('hosts, pods and Services have addresses of the requested families', async () => {
    await cluster.kubectl('apply -f -', web);
    await cluster.kubectl('rollout status deployment/web --timeout=60s');
    for (const { status } of await pods()) expect(status!.podIPs!.map(({ ip }) => familyOf(ip!))).toEqual(families);
    expect((await service()).spec!.clusterIPs!.map(familyOf)).toEqual(families);
    const { items } = await cluster.json<NodeList>('get nodes');
    for (const { status } of items) {
      const own = status!.addresses!.filter(({ type }) => type === 'InternalIP');
      expect(own.map(({ address }) => familyOf(address!))).toEqual(families);
    }
  });

  test('pods reach each other across nodes, and a Service by each address and by name', async () => {
    const all = await pods();
    const names = all.map(({ metadata }) => metadata!.name!).sort();
    for (const from of all)
      for (const to of all)
        for (const { ip } of to.status!.podIPs!) expect(await get(from, ip!, 8080)).toBe(to.metadata!.name);
    for (const address of (await service()).spec!.clusterIPs!) expect(names).toContain(await get(all[0]!, address, 80));
    expect(names).toContain(await get(all[0]!, 'web', 80));
  });

  test('host ports, node ports and the load balancer address are reachable from outside', async () => {
    const names = (await pods()).map(({ metadata }) => metadata!.name!);
    const ingress = await waitFor('an address', async () => (await service()).status?.loadBalancer?.ingress);
    for (const { ip } of ingress)
      await waitFor(`an answer at ${ip}`, async () => names.includes(await ask(`http://${urlHost(ip!)}/`)));
    const { nodePort } = (await service()).spec!.ports![0]!;
    const { items } = await cluster.json<NodeList>('get nodes');
    for (const { status } of items)
      for (const { type, address } of status!.addresses!)
        if (type === 'InternalIP')
          for (const port of [nodePort, 8088])
            expect(names).toContain(await ask(`http://${urlHost(address!)}:${port}/`));
  });

  test('a gRPC probe reaches its pod', async () => {
    await cluster.kubectl('apply -f -', JSON.stringify(probed));
    await cluster.kubectl('wait --for=condition=Ready pod/probed --timeout=60s');
  });

  test('net check succeeds and prints its connectivity matrix', async () => {
    const matrix = await cluster.must('net', 'check');
    expect(matrix.trim().split('\n').slice(1)).toHaveLength(4);
    expect(await cluster.kubectl(`logs ${(await pods())[0]!.metadata!.name}`)).toBeDefined();
  });
}

describe('IPv6 only, with a virtual address for the masters', () => {
  const cluster = new Cluster();
  beforeAll(() => cluster.up('--masters', '3', '--workers', '2', '--ip-family', 'ipv6', '--virtual-address', 'auto'));
  afterAll(() => cluster.destroy());

  tour(cluster, ['IPv6']);

  test('chaos run partitions the masters and heals the links', async () => {
    const report = await cluster.must('chaos', 'run', '--duration', '6s', '--every', '2s', '--faults', 'partition');
    expect(report).toMatch(/ok +every fault healed: [1-9]/);
  });

  test('after the leader is killed, kubectl reaches the next leader at the same address', async () => {
    const { virtualAddress } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')).network;
    expect(readFileSync(cluster.kubeconfig, 'utf8')).toContain(`server: https://[${virtualAddress}]:6443`);
    const { name } = await cluster.leader();
    await cluster.must('kill', name);
    await waitFor('an answer of the next leader', async () =>
      (await cluster.tryKubectl(['get', '--raw=/readyz', '--request-timeout=2s'])).stdout.includes('ok'),
    );
    expect((await cluster.leader()).name).not.toBe(name);
  });

  test('"trimast up" rejects an IP family that is invalid or differs from the cluster\'s', async () => {
    const other = await cluster.trimast('up', '--ip-family', 'dual');
    expect(other).toMatchObject({ code: 2, stderr: expect.stringContaining('--ip-family dual: the cluster in') });
    const wrong = await cluster.trimast('up', '--ip-family', 'ipv5');
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining('expected ipv4, ipv6 or dual') });
  });
});

describe('dual stack with tunnels', () => {
  const cluster = new Cluster();
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'trimast-tunnels-'));
    const settings = join(folder, 'agent.json');
    writeFileSync(settings, JSON.stringify({ overlay: 'always' }));
    try {
      await cluster.up('--masters', '1', '--workers', '2', '--ip-family', 'dual', '--agent-config', settings);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
  afterAll(() => cluster.destroy());

  tour(cluster, ['IPv4', 'IPv6']);

  test("the route to the other node's pods uses the VXLAN device", async () => {
    const { members } = await cluster.status();
    const { pid } = members.find(({ name }) => name === 'worker-1')!;
    const { stdout } = await run('nsenter', [`--net=/proc/${pid}/ns/net`, 'ip', 'route', 'show', 'proto', '84']);
    expect(stdout).toContain('dev trimast-vx');
  });
});
