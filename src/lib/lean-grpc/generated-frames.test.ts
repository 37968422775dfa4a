/**
 * Feeds generated frame sequences, both valid and damaged, to a ServerConnection. TRIMAST_FRAME_RUNS sets the number of
 * sequences.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Method } from './call.ts';
import { ServerConnection } from './connection.ts';
import { flag, frameType, maxFrameBytes, preface } from './frames.ts';
import { encodeLiteral, HpackDecoder } from './hpack.ts';
import { defaultLimits } from './limits.ts';

const numRuns = Number(process.env.TRIMAST_FRAME_RUNS ?? 2_000);

const methods = new Map<string, Method>([
  ['/t/Echo', { kind: 'unary', handle: (request, call) => call.reply(request) }],
  ['/t/Large', { kind: 'unary', handle: (_, call) => call.reply(Buffer.alloc(100_000)) }],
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

function frame(type: number, flags: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0]);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const message = (bytes: Uint8Array) => Buffer.concat([Buffer.alloc(1), uint32(bytes.length), bytes]);

function head(path: string): Buffer {
  const type = path === '/http' ? 'text/plain' : 'application/grpc';
  return Buffer.concat([Buffer.from([0x83, 0x86]), encodeLiteral(':path', path), encodeLiteral('content-type', type)]);
}

function connect() {
  const written: Buffer[] = [];
  const state = { closed: false, accountedBytes: 0, failures: [] as unknown[] };
  const connection = new ServerConnection(
    {
      write(bytes) {
        expect(state.closed).toBe(false);
        return written.push(Buffer.from(bytes)) > 0;
      },
      close() {
        state.closed = true;
      },
      wantsFlush: () => undefined,
      wantsFlushLater: () => undefined,
      method: (path) => methods.get(path),
      http: () => undefined,
      hasService: () => true,
      limits: { ...defaultLimits, maxStreamsPerConnection: 4 },
      refusal: undefined,
      account(bytes) {
        state.accountedBytes += bytes;
        return state.accountedBytes <= 1_000;
      },
      failed: (_, error) => state.failures.push(error),
    },
    { commonName: '', organizations: [] },
  );
  connection.receive(Buffer.concat([preface, frame(frameType.settings, 0, 0)]));
  function sent() {
    connection.flush();
    const frames = [];
    for (let rest = Buffer.concat(written); rest.length > 0; ) {
      const length = rest.readUIntBE(0, 3);
      expect(length).toBeLessThanOrEqual(Math.min(maxFrameBytes, rest.length - 9));
      frames.push({ type: rest[3], flags: rest[4]!, id: rest.readUInt32BE(5), payload: rest.subarray(9, 9 + length) });
      rest = rest.subarray(9 + length);
    }
    return frames;
  }
  return { connection, state, sent };
}

const bytes = fc.uint8Array({ maxLength: 300, size: 'max' });
const ending = fc.constantFrom(0, flag.endStream);
const amount = fc.constantFrom(1, 4_096, 20_000, 65_535, 2 ** 31 - 1, 0);
const path = fc.constantFrom(...methods.keys(), '/t/Unknown', '/http');
/** Each step receives the newest stream ID. A step that opens a stream receives a new ID. */
const opening = fc.tuple(path, ending, fc.nat(20)).map(([name, flags, cut]) => ({
  opens: true,
  make: (id: number) =>
    Buffer.concat([
      frame(frameType.headers, flags, id, head(name).subarray(0, cut)),
      frame(frameType.continuation, flag.endHeaders, id, head(name).subarray(cut)),
    ]),
}));
const onStream = fc.oneof(
  fc.tuple(ending, bytes).map(
    ([flags, data]) =>
      (id: number) =>
        frame(frameType.data, flags, id, message(data)),
  ),
  fc.tuple(ending, bytes, fc.nat(9)).map(([flags, data, size]) => (id: number) => {
    const payload = Buffer.concat([Buffer.from([size]), message(data).subarray(0, 40), Buffer.alloc(size)]);
    return frame(frameType.data, flags | flag.padded, id, payload);
  }),
  fc.constant((id: number) => frame(frameType.reset, 0, id, uint32(8))),
  amount.map((value) => (id: number) => frame(frameType.windowUpdate, 0, id, uint32(value))),
  amount.map((value) => () => frame(frameType.windowUpdate, 0, 0, uint32(value))),
  fc.tuple(fc.nat(6), amount).map(
    ([id, value]) =>
      () =>
        frame(frameType.settings, 0, 0, Buffer.from([0, id, ...uint32(value)])),
  ),
);
const arbitraryFrame = fc.tuple(fc.nat(10), fc.nat(63), fc.boolean(), fc.uint8Array()).map(
  ([type, flags, onZero, payload]) =>
    (id: number) =>
      frame(type, flags, onZero ? 0 : id, payload),
);
const step = fc.oneof(
  { weight: 8, arbitrary: opening },
  { weight: 20, arbitrary: onStream.map((make) => ({ opens: false, make })) },
  { weight: 1, arbitrary: arbitraryFrame.map((make) => ({ opens: false, make })) },
);
const conversation = fc
  .tuple(
    opening,
    fc.array(step, { maxLength: 30, size: 'max' }),
    fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 }),
  )
  .map(([first, steps, damage]) => {
    let id = -1;
    const all = Buffer.concat(
      [first, ...steps].map(({ opens, make }) => {
        if (opens) id += 2;
        return make(id);
      }),
    );
    for (const [position, value] of damage) all[position % all.length] = value;
    return all;
  });

test('generated frame sequences get the same well-formed responses whole or in chunks, and all accounted memory is released', {
  timeout: 60_000 + 10 * numRuns,
}, () => {
  const outcomes = new Set<string>();
  const property = fc.property(conversation, fc.integer({ min: 1, max: 200 }), (input, chunkBytes) => {
    const [whole, split] = [connect(), connect()];
    whole.connection.receive(input);
    for (let at = 0; at < input.length; at += chunkBytes) split.connection.receive(input.subarray(at, at + chunkBytes));
    const frames = whole.sent();
    const summary = (all: typeof frames) => all.map(({ type, id, payload }) => [type, id, payload.toString('base64')]);
    expect(summary(split.sent())).toEqual(summary(frames));
    const decoder = new HpackDecoder((headers) => new Map(headers));
    const ended = new Set<number>();
    for (const { type, flags, id, payload } of frames) {
      const isResponse = type === frameType.headers || type === frameType.data;
      if (isResponse) expect(ended.has(id)).toBe(false);
      if (type === frameType.reset || (isResponse && flags & flag.endStream)) ended.add(id);
      if (type === frameType.headers) outcomes.add(`status ${decoder.decode(payload).get('grpc-status')}`);
    }
    expect(whole.state.closed).toBe(frames.at(-1)!.type === frameType.goAway);
    outcomes.add(whole.state.closed ? 'closed' : 'open');
    whole.connection.lost();
    expect([whole.state.accountedBytes, whole.state.failures]).toEqual([0, []]);
  });
  fc.assert(property, { numRuns });
  expect([...outcomes]).toEqual(expect.arrayContaining(['open', 'closed', 'status 0', 'status 12', 'status 13']));
});

test('rejects a call that arrives during a drain, and completes running calls', () => {
  const { connection, state, sent } = connect();
  const data = message(Buffer.from('x'));
  connection.receive(frame(frameType.headers, flag.endHeaders, 1, head('/t/Echo')));
  connection.drain();
  connection.receive(frame(frameType.headers, flag.endHeaders, 3, head('/t/Echo')));
  connection.receive(frame(frameType.data, flag.endStream, 3, data));
  expect(state.closed).toBe(false);
  connection.receive(frame(frameType.data, flag.endStream, 1, data));
  expect(sent().filter(({ type }) => type === frameType.data)).toMatchObject([{ id: 1, payload: data }]);
  expect(sent().filter(({ type }) => type === frameType.reset)).toMatchObject([{ id: 3, payload: uint32(7) }]);
});

test('the body of a plain HTTP request counts towards the shared memory limit, and is released when it exceeds that limit', () => {
  const { connection, state } = connect();
  connection.receive(frame(frameType.headers, flag.endHeaders, 1, head('/http')));
  connection.receive(frame(frameType.data, 0, 1, Buffer.alloc(600)));
  expect(state.accountedBytes).toBe(600);
  connection.receive(frame(frameType.data, 0, 1, Buffer.alloc(600)));
  expect(state.accountedBytes).toBe(0);
});
