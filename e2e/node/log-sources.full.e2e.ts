/**
 * Tests the pipeline sources other than pod logs: Events, the audit log, node files, and records that other agents send
 * to a node. Also tests the rejection of invalid pipelines, and reading the logs of deleted pods.
 */
import { appendFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ForwardReceiver } from '../../src/log-agent/index.ts';
import { ForwardOutput } from '../../src/log-agent/outputs/forward/forward-output.ts';
import type { LogRecord } from '../../src/log-agent/record.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const logger = { info() {}, warn() {}, error() {}, debug() {} } as never;
const sharedKey = 'of the nodes';
const settleMs = 60_000;
const nodeFile = join(cluster.dir, 'device.log');
const records: LogRecord[] = [];
let receiver: ForwardReceiver;
let worker: string;
let server: string;

const pipeline = (spec: object, name = 'all', namespace = 'kube-system') =>
  JSON.stringify({ apiVersion: 'logs.trimast.io/v1', kind: 'LogPipeline', metadata: { name, namespace }, spec });
const pod = (name: string, command: string) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { app: 'gone' } },
    spec: {
      restartPolicy: 'Never',
      containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sh', '-c', command] }],
    },
  });
const came = (what: string, isIt: (record: LogRecord) => boolean) =>
  waitFor(what, async () => records.find(isIt), settleMs);

beforeAll(async () => {
  const file = (name: string, text: string) => {
    writeFileSync(join(cluster.dir, name), text);
    return join(cluster.dir, name);
  };
  const policyFile = file('policy.yaml', 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]\n');
  const logReceiver = { listen: '0.0.0.0:24224', sharedKeyFile: file('key', sharedKey) };
  const api = file(
    'api.json',
    JSON.stringify({ audit: { policyFile, log: { path: join(cluster.dir, 'audit.log') } } }),
  );
  const agent = file('agent.json', JSON.stringify({ logReceiver }));
  file('device.log', 'before the pipeline\n');
  await cluster.up('--masters', '1', '--workers', '1', '--apiserver-config', api, '--agent-config', agent);
  const { members } = await cluster.status();
  worker = members.find(({ kind }) => kind === 'agent')!.address;
  const network = (address: string) => address.slice(0, address.lastIndexOf('.'));
  const own = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const take = async (taken: readonly LogRecord[]) => void records.push(...taken);
  receiver = new ForwardReceiver({ node: 'test', host: '0.0.0.0', port: 0, logger, take });
  const host = own.find(({ address }) => network(address) === network(worker))!.address;
  server = `${host}:${await receiver.listen()}`;
});

afterAll(async () => {
  await receiver?.close();
  await cluster.destroy();
});

test('an invalid pipeline is rejected, also in a dry run', async () => {
  const wrong = pipeline({ output: { type: 'forward', servers: ['fluentd'] } });
  const answer = await cluster.tryKubectl(['apply', '--dry-run=server', '-f', '-'], wrong);
  expect(answer.stderr).toContain('spec.output.servers[0]: Invalid value: "fluentd": must be HOST:PORT');
  const output = { type: 'forward', servers: [server] };
  const foreign = pipeline({ sources: ['pods', 'audit'], output }, 'own', 'default');
  const refusal = await cluster.tryKubectl(['apply', '-f', '-'], foreign);
  expect(refusal.stderr).toContain(
    'spec.sources[1]: Forbidden: only pipelines in namespace kube-system may use the source "audit"',
  );
});

test('Events, the audit log, node files and received records are delivered', async () => {
  const sources = ['node', 'audit', 'events', 'received'];
  const output = { type: 'forward', servers: [server] };
  await cluster.kubectl('apply -f -', pipeline({ sources, nodeFiles: [nodeFile], output }));
  // Waits, because a source is collected only once the master or agent that reads it has seen the pipeline.
  await came('an audit event', ({ source }) => source.kind === 'audit');
  await waitFor(
    'a line of the file',
    async () => {
      appendFileSync(nodeFile, 'of a device\n');
      return records.some(({ text }) => text === 'of a device');
    },
    settleMs,
  );
  expect(records.map(({ text }) => text)).not.toContain('before the pipeline');
  const spec = { containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['true'] }] };
  await cluster.kubectl(
    'create -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p' }, spec }),
  );
  const scheduled = await came('an Event', ({ fields }) => fields.reason === 'Scheduled');
  expect(scheduled).toMatchObject({ source: { kind: 'event', namespace: 'default', pod: 'p' } });
  const others = new ForwardOutput({ type: 'forward', servers: [`${worker}:24224`], sharedKey }, { node: 'other' });
  const source = { kind: 'forward', node: 'other', labels: {}, annotations: {} } as const;
  const record: LogRecord = { source, id: 'x1', timeNs: 1n, stream: '', text: 'from elsewhere', fields: {} };
  await others.send([record], 'batch', AbortSignal.timeout(settleMs));
  await others.close();
  expect(await came('what others send', ({ id }) => id === 'x1')).toMatchObject({ text: 'from elsewhere' });
  const ids = records.filter(({ source: { kind } }) => kind === 'audit' || kind === 'event').map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
}, 240_000);

test('logs of deleted pods can be read by name, and by selector together with the logs of existing pods', async () => {
  await cluster.kubectl('create -f -', pod('first', 'echo one; sleep 2; echo three'));
  await cluster.kubectl('create -f -', pod('second', 'sleep 1; echo two'));
  const over = '--for=jsonpath={.status.phase}=Succeeded';
  await cluster.kubectl(`wait ${over} pod/first pod/second --timeout=${settleMs / 1_000}s`);
  await cluster.kubectl('delete pod first');
  await waitFor('the log of a pod that is gone', async () => {
    const { stdout } = await cluster.trimast('logs', 'first');
    return stdout === 'one\nthree\n';
  });
  const both = await cluster.must('logs', '--selector', 'app=gone', '--grep', 'one|two|three');
  expect(both.split('\n').sort()).toEqual(['', 'first/main one', 'first/main three', 'second/main two']);
  expect(both.indexOf('one')).toBeLessThan(both.indexOf('three'));
}, 120_000);
