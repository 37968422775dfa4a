/** Fuzzes the HTTP/2 and gRPC server of the etcd and Raft ports: frames, HPACK, flow control and messages. */
import assert from 'node:assert';
import { gzipSync } from 'node:zlib';
import type { Method } from '../../../src/lib/lean-grpc/call.ts';
import { ServerConnection } from '../../../src/lib/lean-grpc/connection.ts';
import { flag, frameType, preface } from '../../../src/lib/lean-grpc/frames.ts';
import { encodeLiteral } from '../../../src/lib/lean-grpc/hpack.ts';
import { respond } from '../../../src/lib/lean-grpc/http-exchange.ts';
import { defaultLimits } from '../../../src/lib/lean-grpc/limits.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { chunks, damage, randomBytes, times, uint32 } from '../bytes.ts';
import type { Target } from '../types.ts';

const amounts = [1, 4_096, 20_000, 65_535, 2 ** 20];
const large = Buffer.alloc(100_000);
const bomb = gzipSync(Buffer.alloc(2 * defaultLimits.maxMessageBytes));
const methods = new Map<string, Method>([
  ['/t/Echo', { kind: 'unary', handle: (request, call) => call.reply(request) }],
  ['/t/Large', { kind: 'unary', handle: (_, call) => call.reply(large) }],
  ['/t/Never', { kind: 'unary', handle: () => undefined }],
  [
    '/t/Stream',
    {
      kind: 'stream',
      handle(call) {
        call.onMessage = (message) => void call.send(message);
        call.onHalfClose = () => call.end();
      },
    },
  ],
]);

function frame(type: number, flags: number, stream: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  return Buffer.concat([uint32((payload.length << 8) | type), Buffer.from([flags]), uint32(stream), payload]);
}

function headerBlock(prng: Prng): Buffer {
  const sized = (first: number, bytes: Buffer) => Buffer.concat([Buffer.from([first | bytes.length]), bytes]);
  const extras = [
    () => encodeLiteral('grpc-encoding', 'gzip'),
    () => encodeLiteral('grpc-timeout', prng.pick(['1n', '5S', '99999999H', '-1m', ''])),
    () => encodeLiteral('content-length', prng.pick(['0', '5', '1e9', '-1'])),
    // A header that adds an entry to the HPACK dynamic table.
    () => Buffer.concat([Buffer.from([0x40 | 58]), sized(0, Buffer.from('x'.repeat(prng.integer(0, 100))))]),
  ];
  const odd = [
    () => Buffer.from([0x80 | prng.integer(55, 70)]),
    () => Buffer.concat([Buffer.from([0x40 | 58]), sized(0x80, randomBytes(prng, 6))]),
  ];
  return Buffer.concat([
    Buffer.from([0x83, 0x86]),
    encodeLiteral(':path', prng.pick([...methods.keys(), '/t/Unknown'])),
    encodeLiteral('content-type', prng.chance(0.85) ? 'application/grpc' : 'text/plain'),
    ...times(prng.integer(0, 2), () => prng.pick(prng.chance(0.05) ? odd : extras)()),
  ]);
}

function conversation(prng: Prng, length: number): Buffer {
  let lastId = -1;
  const id = () => Math.max(1, lastId - 2 * prng.pick([0, 0, 0, 1, 3]));
  const ending = () => (prng.chance(0.4) ? flag.endStream : 0);
  const open = () => {
    lastId += 2;
    const block = headerBlock(prng);
    if (prng.chance(0.7)) return frame(frameType.headers, ending() | flag.endHeaders, lastId, block);
    const cut = prng.integer(0, block.length);
    const rest = frame(frameType.continuation, flag.endHeaders, lastId, block.subarray(cut));
    return Buffer.concat([frame(frameType.headers, ending(), lastId, block.subarray(0, cut)), rest]);
  };
  const data = () => {
    const isCompressed = prng.chance(0.05);
    const plain = randomBytes(prng, 100);
    const body = isCompressed ? (prng.chance(0.05) ? bomb : gzipSync(plain)) : plain;
    const message = Buffer.concat([Buffer.from([Number(isCompressed)]), uint32(body.length), body]);
    if (prng.chance(0.8)) return frame(frameType.data, ending(), id(), message);
    const padded = Buffer.concat([Buffer.from([3]), damage(prng, message).subarray(0, 1_000), Buffer.alloc(3)]);
    return frame(frameType.data, ending() | flag.padded, id(), padded);
  };
  const frames = [
    ...[open, open, data, data, data, data],
    () => frame(frameType.reset, 0, id(), uint32(8)),
    () => frame(frameType.ping, 0, 0, uint32(1, 2)),
    () => frame(frameType.windowUpdate, 0, prng.pick([0, id()]), uint32(prng.pick(amounts))),
    () => frame(frameType.settings, 0, 0, Buffer.from([0, prng.pick([1, 3, 4, 6]), ...uint32(prng.pick(amounts))])),
  ];
  const odd = [
    () => frame(prng.integer(0, 10), prng.integer(0, 63), prng.pick([0, id()]), randomBytes(prng, 12)),
    () => frame(frameType.windowUpdate, 0, prng.pick([0, id()]), uint32(prng.pick([0, 2 ** 31 - 1]))),
    () => frame(frameType.headers, flag.endHeaders, lastId + 2, damage(prng, headerBlock(prng))),
  ];
  const first = [preface, frame(frameType.settings, 0, 0), open()];
  return Buffer.concat([...first, ...times(length, () => prng.pick(prng.chance(0.5 / length) ? odd : frames)())]);
}

export const target: Target = (prng) => {
  const state = { isClosed: false, accountedBytes: 0, failure: undefined as unknown };
  const connection = new ServerConnection(
    {
      write() {
        assert(!state.isClosed, 'a write after the close');
        return prng.chance(0.8);
      },
      close() {
        state.isClosed = true;
      },
      wantsFlush: () => undefined,
      wantsFlushLater: () => undefined,
      method: (path) => methods.get(path),
      http: (exchange) => prng.chance(0.5) && respond(exchange, 200, 'text/plain', 'ok'),
      hasService: () => true,
      limits: { ...defaultLimits, maxStreamsPerConnection: prng.pick([4, defaultLimits.maxStreamsPerConnection]) },
      refusal: prng.chance(0.05) ? 'not this client' : undefined,
      account(bytes) {
        state.accountedBytes += bytes;
        return state.accountedBytes <= 10_000;
      },
      failed(_, error) {
        state.failure = error;
      },
    },
    { commonName: '', organizations: [] },
  );
  const length = prng.chance(0.002) ? 5_000 : prng.integer(1, 40);
  for (const chunk of chunks(prng, damage(prng, conversation(prng, length)))) {
    connection.receive(chunk);
    if (prng.chance(0.5)) connection.flush();
    if (prng.chance(0.2)) connection.drained();
    if (prng.chance(0.001)) connection.drain();
  }
  connection.flush();
  connection.lost();
  if (state.failure) throw state.failure;
  assert.equal(state.accountedBytes, 0, 'memory stays accounted after the connection has ended');
  return state.isClosed ? 'closed' : 'open';
};
