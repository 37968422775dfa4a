import { once } from 'node:events';
import { connect } from 'node:http2';
import type { RequestOptions } from 'node:https';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { resources } from '../../api/types.ts';
import { gatedClient } from '../../apiserver/gate/gated-client.ts';
import { Gate } from '../../apiserver/gate/index.ts';
import { createLocalClient } from '../../apiserver/local-client.ts';
import { type HttpHarness, startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { ManualClock } from '../../lib/clock.ts';
import { systemUser } from '../parts/api.ts';
import { leaderlessLimitMs, ServingState } from './serving-state.ts';

const path = '/api/v1/namespaces?watch=true';
let http: HttpHarness;
let gate: Gate;
const clock = new ManualClock();
let isCutOff = false;

function cutOff(): void {
  isCutOff = true;
  clock.advance(leaderlessLimitMs);
}

beforeAll(async () => {
  const raft = {
    leadership: () => ({ term: 1, leaderId: isCutOff ? undefined : 1, isLeader: false }),
    onLeadership: () => () => undefined,
    readBarrier: () => (isCutOff ? Promise.reject(new Error('no leader')) : Promise.resolve()),
  };
  gate = new Gate({ serving: new ServingState({ raft, clock, signal: new AbortController().signal }) });
  http = await startHttpHarness({ gate });
});
afterAll(() => http.stop());
beforeEach(async () => {
  isCutOff = false;
  await expect
    .poll(() => {
      clock.advance(1_000);
      return gate.serving?.staleReason();
    })
    .toBeUndefined();
});

const tls = () => http.tlsOf('admin') as Pick<RequestOptions, 'ca' | 'cert' | 'key'>;

test('when the master is cut off, a REST watch ends without an ERROR event, and the next one is refused while cached reads work', async () => {
  const types = new Set<string>();
  for await (const { type } of http.watch(path)) {
    types.add(type);
    cutOff();
  }
  expect([...types]).toEqual(['ADDED']);
  const refused = await http.call('GET', path, { headers: { connection: 'keep-alive' } });
  expect([refused.status, refused.headers['retry-after'], refused.headers.connection]).toEqual([503, '1', 'close']);
  expect((await http.call('GET', '/api/v1/namespaces?resourceVersion=0')).status).toBe(200);
});

test('when the master is cut off, HTTP/2 clients get GOAWAY, including those that connect afterwards', async () => {
  for (const status of [200, 503]) {
    const session = connect(`https://127.0.0.1:${http.server.port}`, tls());
    const goaway = once(session, 'goaway');
    const [headers] = await once(session.request({ ':path': path }).resume(), 'response');
    expect(headers[':status']).toBe(status);
    cutOff();
    await goaway;
    session.destroy();
  }
});

test('when the master is cut off, a watch over a WebSocket is closed', async () => {
  const socket = new WebSocket(`wss://127.0.0.1:${http.server.port}${path}`, tls());
  await once(socket, 'message');
  cutOff();
  expect((await once(socket, 'close'))[0]).toBe(1000);
});

test("when the master is cut off, a watch of the generic gRPC API fails, while the master's own watches still work", async () => {
  const user = systemUser('test');
  const watch = (isLimited: boolean) =>
    gatedClient(createLocalClient(http.api, { user }), gate, { user, isLimited }).watch(resources.namespaces, {});
  const follow = async () => {
    for await (const _ of watch(true)) cutOff();
  };
  await expect(follow()).rejects.toMatchObject({ reason: 'ServiceUnavailable' });
  const own = watch(false)[Symbol.asyncIterator]();
  expect((await own.next()).value.type).toBe('ADDED');
  await own.return?.();
});
