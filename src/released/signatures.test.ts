import { mkdtempSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseYaml } from '../api/codec/yaml.ts';
import { impersonate } from '../apiserver/http/impersonation.ts';
import { planDeployment } from '../controllers/deployment/plan.ts';
import { readIndexes, writeIndexes } from '../controllers/job/indexes.ts';
import { matchSuccessPolicy } from '../controllers/job/policies.ts';
import { deploymentOf, replicaSetOf } from '../controllers/testing/objects.ts';
import { parseLogfmt } from '../log-agent/events/logfmt.ts';
import { eventFormat } from '../log-agent/events/parse-event.ts';
import { HttpSender } from '../log-agent/outputs/http/http-sender.ts';
import { authenticate } from '../node-agent/streaming/authenticate.ts';
import { nativePartProblem } from '../server/native-part.ts';
import { ValueFile } from '../store/value-file.ts';

test('index sets can be iterated and changed like a Set, and a Set can replace one', () => {
  const indexes = readIndexes('1-3');
  expect([...indexes]).toEqual([1, 2, 3]);
  expect([indexes.add(7).delete(2), indexes.delete(2), indexes.size]).toEqual([true, false, 3]);
  expect(writeIndexes(indexes)).toBe('1,3,7');
  expect(writeIndexes(new Set([9, 3, 2, 1]))).toBe('1-3,9');
  const spec = { template: {}, successPolicy: { rules: [{ succeededIndexes: '0-1' }] } };
  expect(matchSuccessPolicy(spec, new Set([0]))).toBeUndefined();
  expect(matchSuccessPolicy(spec, new Set([0, 1]))).toBe('Matched rules at index 0');
});

test('the result of parseLogfmt has `fields` and `rest`, and each field under its own name', () => {
  const parsed = parseLogfmt('a=1 a=2 rest=3 two words')!;
  expect(parsed).toEqual({ fields: { a: ['1', '2'], rest: '3' }, rest: 'two words' });
  expect([parsed.a, parsed.two, parsed.absent]).toEqual(['2', true, undefined]);
});

test('the parsers of eventFormat serve both result shapes, and TRIMAST_CLI_COMPAT selects the plain fields', () => {
  const parse = (format: 'json' | 'logfmt', text: string) => eventFormat({ format }).parse!(text)!;
  expect(parse('json', '{"a":1}')).toEqual({ fields: { a: 1 }, rest: '' });
  expect([parse('json', '{"a":1}').a, parse('logfmt', 'a=1 a=2').a]).toEqual([1, '2']);
  vi.stubEnv('TRIMAST_CLI_COMPAT', '8b724f9');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(parse('json', '{"rest":1}')).toEqual({ rest: 1 });
  expect(parseLogfmt('a=1 a=2 rest=3 two words')).toEqual({ a: '2', rest: '3', two: true, words: true });
});

test('nativePartProblem accepts a directory before the platform', () => {
  expect(nativePartProblem('/opt/rocksdb')).toBeUndefined();
  expect(nativePartProblem('/opt/rocksdb', 'linux-riscv64')).toContain('do not run on linux-riscv64');
});

test('parseYaml lists the paths of duplicate keys', () => {
  expect(parseYaml('a:\n- {b: 1, b: 2}\nc: 1\nc: 2').duplicates).toEqual(['a[0].b', 'c']);
});

test('impersonate authorizes each group of a header object', async () => {
  const headers = { 'impersonate-user': 'bea', 'impersonate-group': 'dev, ops' };
  const allowingAllBut = (name: string) => ({
    authorize: async (attributes: object) => ({ allowed: !JSON.stringify(attributes).includes(`"${name}"`) }),
  });
  const as = (refused: string) => impersonate(headers, { name: 'al', groups: [] }, allowingAllBut(refused) as never);
  expect(await as('nobody')).toMatchObject({ name: 'bea', groups: expect.arrayContaining(['dev', 'ops']) });
  await expect(as('ops')).rejects.toMatchObject({ code: 403 });
});

test('a refusal that is classified by a function keeps the events', () => {
  const answer = { status: 503, body: Buffer.from('busy') } as Parameters<HttpSender['refusal']>[0];
  const error = HttpSender.prototype.refusal.call({ receiver: 'the collector' }, answer, (status) => status >= 500);
  expect(error.isTemporary).toBe(true);
});

test('planDeployment waits for the old pods of a Recreate that are given as a map', () => {
  const deployment = deploymentOf('web', 1, { strategy: { type: 'Recreate' } });
  const creates = (count: number) => {
    const livePods = new Map([['uid-old', count]]);
    const { actions } = planDeployment({ deployment, replicaSets: [replicaSetOf('old', 0)], livePods, nowMs: 0 });
    return actions.some(({ type }) => type === 'create');
  };
  expect([creates(1), creates(0)]).toEqual([false, true]);
});

test('ValueFile.write gives each single buffer a place of its own', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-released-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const fail = (error: Error) => expect.fail(error.message);
  const file = new ValueFile({ dir, onRefused: fail, onDamaged: fail }, 4096);
  const places = await Promise.all(['one', 'two'].map((text) => file.write(Buffer.from(text))));
  const texts = places.map((place) => {
    const target = Buffer.alloc(3);
    file.read(place!, 0, target);
    return target.toString();
  });
  expect(texts).toEqual(['one', 'two']);
});

test('authenticate with only a request throws synchronously unless the caller is a master', () => {
  const from = (O: string, authorized = true) => {
    const socket = new TLSSocket(new Socket());
    onTestFinished(() => void socket.destroy());
    Object.assign(socket, { authorized, getPeerCertificate: () => ({ subject: { CN: 'caller', O } }) });
    return () => authenticate({ socket } as unknown as IncomingMessage);
  };
  expect(from('trimast:masters')).not.toThrow();
  expect(from('trimast:masters', false)).toThrow('Unauthorized');
  expect(from('system:nodes')).toThrow('only masters may');
});
