/**
 * Tests flannel as the pod network of a local cluster, and the settings that disable Trimast's Service proxy and
 * NetworkPolicy enforcement. Needs root and Go.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { flannelImage, flannelManifest } from '../support/flannel.ts';
import { must } from '../support/machines/run.ts';

const cluster = new Cluster();
const topologyFile = join(cluster.dir, 'cluster.json');
const topology = () => JSON.parse(readFileSync(topologyFile, 'utf8'));
const buildTimeoutMs = 20 * 60_000;

const pod = (name: string, node: string) => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: ${name} } }
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, 'mkdir /w; hostname > /w/index.html; exec httpd -f -p 8080 -h /w']
---`;
const workload = `${pod('client', 'worker-1')}${pod('web', 'worker-2')}
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 8080 }] }`;
const denyAll = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: deny }
spec: { podSelector: {}, policyTypes: [Ingress] }`;

const webIp = async () => (await cluster.json<Pod>('get pod web')).status!.podIP!;
const get = async (host: string) =>
  (await cluster.kubectl('exec -i client -- sh', `timeout 3 wget -q -O - http://${host}:8080/ || echo failed`)).trim();
function onNode(worker: string, ...command: string[]): Promise<string> {
  const { namespace } = topology().members.find(({ name }: { name: string }) => name === worker);
  return must('nsenter', [`--net=/run/netns/${namespace}`, ...command]);
}

beforeAll(async () => {
  const archive = await flannelImage();
  const settings = join(cluster.dir, 'settings.json');
  writeFileSync(settings, JSON.stringify({ podNetwork: false }));
  await cluster.up('--masters', '1', '--workers', '2', '--agent-config', settings);
  await cluster.must('image', 'load', archive);
}, buildTimeoutMs);
afterAll(() => cluster.destroy());

test('nodes become Ready when flannel has installed itself in the standard directories', async () => {
  await waitFor('two nodes', async () => (await cluster.kubectl('get nodes')).match(/NotReady/g)?.length === 2);
  await cluster.kubectl('apply -f -', flannelManifest(topology().network.podCidr, cluster.dir));
  await cluster.kubectl('wait --for=condition=Ready node --all --timeout=100s');
});

test("pods, Services and DNS work over flannel's tunnel", async () => {
  await cluster.kubectl('apply -f -', workload);
  await cluster.kubectl('wait --for=condition=Ready pod --all --timeout=90s');
  const address = await webIp();
  for (const host of [address, 'web']) await waitFor(`a reply from ${host}`, async () => (await get(host)) === 'web');
  expect(await onNode('worker-1', 'ip', 'route', 'get', address)).toContain('dev flannel.1');
  expect(await onNode('worker-1', 'ip', 'route', 'show', 'proto', '84')).toBe('');
  expect(await onNode('worker-1', 'nft', 'list', 'tables')).not.toContain('trimast-masquerade');
});

test('NetworkPolicies are enforced over flannel', async () => {
  await cluster.kubectl('apply -f -', denyAll);
  const address = await webIp();
  await waitFor('the policy', async () => (await get(address)) === 'failed');
});

test('agents that restart with the Service proxy and policies disabled remove their rules', async () => {
  const agent = { podNetwork: false, serviceProxy: false, networkPolicy: false };
  writeFileSync(topologyFile, JSON.stringify({ ...topology(), agent }));
  for (const worker of ['worker-1', 'worker-2']) await cluster.must('restart', worker);
  const address = await webIp();
  await waitFor('the policy to have no effect', async () => (await get(address)) === 'web');
  expect(await get('web')).toBe('failed');
  for (const worker of ['worker-1', 'worker-2'])
    expect(await onNode(worker, 'nft', 'list', 'tables')).not.toMatch(/trimast-(services|policy)/);
  await cluster.kubectl('apply -f -', pod('later', 'worker-2'));
  await cluster.kubectl('wait --for=condition=Ready pod/later --timeout=60s');
});
