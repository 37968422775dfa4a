/** Builds objects with the owners and transports of releases faf274d and 8b724f9. */
import { connect } from 'node:http2';
import { Duplex } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { delayLink } from '../cli/chaos/link-delay.ts';
import { Links } from '../cli/chaos/links.ts';
import { InformerSet } from '../client/informer-set.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { readIndexes } from '../controllers/job/indexes.ts';
import { Call } from '../lib/lean-grpc/call.ts';
import { ServerConnection } from '../lib/lean-grpc/connection.ts';
import { HttpStream } from '../lib/lean-grpc/http-stream.ts';
import { defaultLimits as limits } from '../lib/lean-grpc/limits.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { initialConfiguration } from '../raft/core/configuration.ts';
import { Leader } from '../raft/core/leader.ts';
import { RaftLog } from '../raft/core/log.ts';
import { RoundTrips } from '../raft/core/round-trips.ts';
import { MemoryLogStorage } from '../raft/memory-log-storage.ts';
import { KnownCluster } from '../scheduler/known-cluster.ts';
import { completeClient } from '../scheduler/released-client.ts';

vi.mock('../cli/chaos/link-delay.ts', () => ({ delayLink: vi.fn() }));
vi.mock('../cli/host/run.ts', () => ({ run: vi.fn() }));

const peer = { commonName: 'caller', organizations: [] };

test('Call runs its handler, and fails a request whose head is marked as wrong', () => {
  const transport = {
    ...{ peer, limits, reply: vi.fn(), send: vi.fn(), finish: vi.fn(), finishWithError: vi.fn() },
    ...{ resetStream: vi.fn(), credit: vi.fn(), account: () => true, failed: vi.fn() },
  };
  const sent: boolean[] = [];
  const method = {
    kind: 'server-stream',
    handle: (request: Uint8Array, call: Call) => void sent.push(call.send(request)),
  } as const;
  const head = { path: '/s/m', timeoutMs: undefined, headers: [], wrong: undefined };
  const call = new Call(transport, 1, head, method);
  call.open();
  call.receive(Buffer.of(0, 0, 0, 0, 1, 7), 6);
  call.halfClosed();
  expect([sent, [...transport.send.mock.lastCall![1]]]).toEqual([[true], [7]]);
  new Call(transport, 3, { ...head, wrong: { status: 13, message: 'no' } }, method).open();
  expect(transport.finishWithError).toHaveBeenCalledWith(expect.anything(), 13, 'no');
});

test('HttpStream reads a body', async () => {
  const transport = { peer, sendHead: vi.fn(), sendBytes: vi.fn(), finish: vi.fn(), credit: vi.fn() };
  const head = { method: 'POST', path: '/', timeoutMs: undefined, isGrpc: false, headers: [] };
  const stream = new HttpStream(transport, 1, head, undefined);
  stream.receive(Buffer.from('text'), 4);
  stream.halfClosed();
  expect(String(await stream.body())).toBe('text');
});

test('ServerConnection refuses a request that is not a gRPC call', async () => {
  const flush = (one: ServerConnection) => void setImmediate(() => one.flush());
  const socket = new Duplex({
    read() {},
    write(chunk, _, done) {
      connection.receive(chunk);
      done();
    },
  });
  const connection = new ServerConnection(
    {
      ...{
        write: (bytes: Buffer) => socket.push(bytes),
        close() {},
        wantsFlush: flush,
        wantsFlushLater: flush,
        limits,
      },
      ...{ method: () => undefined, hasService: () => false, refusal: undefined, account: () => true, failed() {} },
    },
    peer,
  );
  const session = connect('http://server.invalid', { createConnection: () => socket });
  onTestFinished(() => session.destroy());
  const headers = await new Promise((resolve) => session.request().on('response', resolve).resume());
  expect(headers).toMatchObject({ ':status': 415 });
});

test('Leader and its Replicator time a round without the disk', () => {
  const members = [1, 2, 3].map((id) => ({ id, name: `m${id}`, address: `m${id}:1` }));
  const log = new RaftLog(new MemoryLogStorage(), 0, 0, initialConfiguration(members));
  const host = {
    ...{ id: 1, log, roundTrips: new RoundTrips(), now: () => 0, random: () => 0, send() {}, answerRead() {} },
    limits: { maxUncommittedBytes: 1_000, maxInflightMessages: 8, maxInflightBytes: 1_000 } as never,
    electionTicks: () => [10, 20] as const,
  };
  const leader = new Leader(host, 1, 1);
  const follower = leader.replicator.get(2)!;
  expect([log.lastIndex(), leader.slowestRoundTicks(), leader.replicator.catchUpTicks(follower)]).toEqual([1, 20, 20]);
});

test('KnownCluster accepts a client that only binds, gets and updates, and names a method that it lacks', async () => {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const known = new KnownCluster({
    informers: new InformerSet({ client: new FakeApiClient(), signal: stop.signal, logger }),
  });
  const leader = { client: { bind: vi.fn(), get: vi.fn(), update: vi.fn() }, wake() {}, failed() {} };
  expect(await known.ledBy(leader)).toBe(true);
  await expect(completeClient(leader).create({} as never, {})).rejects.toThrow('the method "create"');
});

test('Links takes the cluster, the masters and a function that builds the relay', async () => {
  const masters = [{ name: 'one', namespace: 'test' }] as never;
  await new Links({} as never, masters, async () => '/tools/relay').shape('one', { delayMs: 5 });
  const [{ toolDir, delayMs }] = vi.mocked(delayLink).mock.lastCall!;
  expect([await (toolDir as () => Promise<string>)(), delayMs]).toEqual(['/tools', 5]);
});

test('an index set has the algebra of a Set', () => {
  const indexes: Set<number> = readIndexes('1-3');
  const other = new Set([3, 4]);
  const results = [
    indexes.union(other),
    indexes.intersection(other),
    indexes.difference(other),
    other.difference(indexes),
  ];
  expect(results.map((set) => [...set].join())).toEqual(['1,2,3,4', '3', '1,2', '4']);
  expect([[...indexes.entries()][0], indexes.isSubsetOf(other), indexes.isDisjointFrom(other)]).toEqual([
    [1, 1],
    false,
    false,
  ]);
});
