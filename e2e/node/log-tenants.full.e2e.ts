/** Tests a namespace's LogPipeline: where it may send, what its status reveals, and its count of dropped records. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { LogPipeline } from '../../src/api/log-pipelines/types.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const limitMs = 90_000;
const port = 15_140;
let worker: string;

const apply = (...items: object[]) =>
  cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const object = (apiVersion: string, kind: string, key: string, spec: object) => {
  const [namespace, name] = key.split('/');
  return { apiVersion, kind, metadata: { namespace, name, labels: { app: name } }, spec };
};
const pod = (key: string, command: string, more = {}) =>
  object('v1', 'Pod', key, {
    ...{ terminationGracePeriodSeconds: 0, ...more },
    containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sh', '-c', command] }],
  });
const pipeline = (name: string, app: string, output: object) =>
  object('logs.trimast.io/v1', 'LogPipeline', `a/${name}`, { pods: { selector: { matchLabels: { app } } }, output });
const statusOf = async (name: string) => (await cluster.json<LogPipeline>(`get -n a logpipeline ${name}`)).status;
const statusSays = (name: string, text: string) =>
  waitFor(`${name} to say "${text}"`, async () => (await statusOf(name))?.message?.includes(text), limitMs);

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  worker = (await cluster.status()).members.find(({ kind }) => kind === 'agent')!.address;
  for (const namespace of ['a', 'b']) await cluster.kubectl(`create namespace ${namespace}`);
});
afterAll(() => cluster.destroy());

test("a namespace's pipeline cannot reach a node, and reaches a pod only if NetworkPolicies allow it", async () => {
  const listen = `sleep 3600 | nc -l -p ${port} >/received`;
  const receivedBy = (name: string) => cluster.kubectl(`exec -n b ${name} -- cat /received`);
  const policy = (ingress: object[]) =>
    object('networking.k8s.io/v1', 'NetworkPolicy', 'b/guard', { podSelector: {}, ingress });
  await waitFor('the receivers', () =>
    apply(
      ...[pod('b/on-node', listen, { hostNetwork: true }), pod('b/syslog', listen), policy([])],
      object('v1', 'Service', 'b/syslog', { selector: { app: 'syslog' }, ports: [{ port: 601, targetPort: port }] }),
    ),
  );
  await cluster.kubectl(`wait -n b --for=condition=Ready pod --all --timeout=${limitMs / 1_000}s`);
  await apply(
    pipeline('to-node', 'web', { type: 'syslog', server: `${worker}:${port}` }),
    pipeline('to-pod', 'web', { type: 'syslog', server: 'syslog.b.svc:601' }),
    pod('a/web', 'echo first line; sleep 3600'),
  );
  await statusSays('to-node', 'may not send to nodes or masters');
  await statusSays('to-pod', 'NetworkPolicies allow no pod in namespace a to connect');
  expect(await receivedBy('syslog')).toBe('');
  await apply(policy([{ from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'a' } } }] }]));
  await statusSays('to-pod', 'Delivers.');
  await waitFor('the line', async () => (await receivedBy('syslog')).includes('first line'), limitMs);
  expect(await receivedBy('on-node')).toBe('');
}, 300_000);

test("a pipeline's drop count survives an agent restart, and its status does not include the receiver's response body", async () => {
  const receiver = createServer((request, response) =>
    request.resume().on('end', () => response.writeHead(413).end('PLANTED')),
  );
  const network = (address: string) => address.slice(0, address.lastIndexOf('.'));
  const own = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const host = own.find(({ address }) => network(address) === network(worker))!.address;
  await once(receiver.listen(0, host), 'listening');
  onTestFinished(() => void receiver.close());
  const url = `http://${host}:${(receiver.address() as AddressInfo).port}`;
  await apply(
    pipeline('refused', 'counted', { type: 'loki', url }),
    pod('a/counted', 'seq 3; until [ -e /more ]; do sleep 0.2; done; seq 2; sleep 3600'),
  );
  const dropped = (events: number) =>
    waitFor(`${events} drops`, async () => (await statusOf('refused'))?.dropped?.events === events, limitMs);
  await dropped(3);
  await cluster.must('kill', 'worker-1');
  await cluster.must('start', 'worker-1');
  await waitFor('more lines', () => cluster.kubectl('exec -n a counted -- touch /more'), limitMs);
  await dropped(5);
  const status = await statusOf('refused');
  expect(status?.dropped).toMatchObject({
    reason: `loki ${url} responded with status 413`,
    nodes: [{ node: 'worker-1', events: 5 }],
  });
  expect(JSON.stringify(status)).not.toContain('PLANTED');
  const metrics = await cluster.kubectl('get --raw /api/v1/nodes/worker-1/proxy/metrics');
  expect(metrics).toContain('trimast_log_events_dropped_total{namespace="a",pipeline="refused"} 5');
}, 300_000);
