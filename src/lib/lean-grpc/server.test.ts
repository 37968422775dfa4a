import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { gzipSync } from 'node:zlib';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { freePort } from '../testing/free-port.ts';
import { ownHost } from '../testing/own-host.ts';
import type { Call, Method } from './call.ts';
import { maxMessageBytes, maxStreamsPerConnection } from './limits.ts';
import { LeanServer } from './server.ts';
import { GrpcError, grpcStatus } from './status.ts';

let server: LeanServer;
let port: number;
let client: grpc.Client;
let failures: unknown[];
let methods: Map<string, Method>;
const cleanUps: (() => void)[] = [];

const bytes = (buffer: Buffer) => buffer;
const unary = (method: string, request: Buffer, options: grpc.CallOptions = {}) =>
  new Promise<Buffer>((resolve, reject) => {
    client.makeUnaryRequest(`/test.Test/${method}`, bytes, bytes, request, options, (error, response) =>
      error ? reject(error) : resolve(response!),
    );
  });

beforeEach(async () => {
  failures = [];
  methods = new Map<string, Method>([
    ['/test.Test/Echo', { kind: 'unary', handle: (request, call) => call.reply(request) }],
    [
      '/test.Test/Fail',
      {
        kind: 'unary',
        handle: () => {
          throw new GrpcError(grpcStatus.notFound, 'nicht gefunden: "ä%"\n');
        },
      },
    ],
    ['/test.Test/Bug', { kind: 'unary', handle: () => Promise.reject(new Error('a secret')) }],
    ['/test.Test/Never', { kind: 'unary', handle: () => undefined }],
    [
      '/test.Test/EchoStream',
      {
        kind: 'stream',
        handle(call) {
          call.onMessage = (message) => void call.send(Buffer.from(message));
          call.onHalfClose = () => call.end();
        },
      },
    ],
    [
      '/test.Test/Count',
      {
        kind: 'server-stream',
        handle(request, call) {
          for (let number = 0; number < request[0]!; number++) call.send(Buffer.from([number]));
          call.end();
        },
      },
    ],
  ]);
  server = new LeanServer({ methods, onFailure: (_path, error) => failures.push(error) });
  port = await server.listen('127.0.0.1', 0);
  client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    'grpc.max_receive_message_length': -1,
    'grpc.max_send_message_length': -1,
  });
});

afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
  client.close();
  await server.stop();
});

describe('with a grpc-js client', () => {
  test('serves unary calls, including concurrent and large ones', async () => {
    const large = Buffer.alloc(maxMessageBytes, 7);
    const answers = await Promise.all([
      unary('Echo', large),
      unary('Echo', Buffer.alloc(0)),
      ...Array.from({ length: 200 }, (_, index) => unary('Echo', Buffer.from(`request ${index}`))),
    ]);
    expect(answers[0]!.equals(large)).toBe(true);
    expect(answers[1]!.length).toBe(0);
    expect(String(answers.at(-1))).toBe('request 199');
  });

  test("returns an error's code and Unicode message, but hides the details of a bug", async () => {
    await expect(unary('Fail', Buffer.alloc(1))).rejects.toMatchObject({
      code: grpc.status.NOT_FOUND,
      details: 'nicht gefunden: "ä%"\n',
    });
    const bug = await unary('Bug', Buffer.alloc(1)).catch((error) => error);
    expect([bug.code, bug.details.includes('secret')]).toEqual([grpc.status.INTERNAL, false]);
    expect(failures.map(String)).toEqual(['Error: a secret']);
  });

  test('distinguishes unknown methods from unknown services', async () => {
    await expect(unary('Nothing', Buffer.alloc(1))).rejects.toMatchObject({
      code: grpc.status.UNIMPLEMENTED,
      details: 'unknown method Nothing for service test.Test',
    });
    const other = new Promise((_, reject) =>
      client.makeUnaryRequest('/other.Service/Method', bytes, bytes, Buffer.alloc(1), (error) => reject(error)),
    );
    await expect(other).rejects.toMatchObject({ details: 'unknown service other.Service' });
  });

  test('refuses an oversized message, and still serves the next call', async () => {
    await expect(unary('Echo', Buffer.alloc(maxMessageBytes + 1))).rejects.toMatchObject({
      code: grpc.status.RESOURCE_EXHAUSTED,
      details: `grpc: received message larger than max (${maxMessageBytes + 1} vs. ${maxMessageBytes})`,
    });
    expect(String(await unary('Echo', Buffer.from('still here')))).toBe('still here');
  });

  test('a deadline fails the call and notifies the handler', async () => {
    const cancelled = Promise.withResolvers<void>();
    methods.set('/test.Test/Never', {
      kind: 'unary',
      handle: (_request, call) => {
        call.onCancel = cancelled.resolve;
      },
    });
    // The handler must see the call before its deadline, so connect first and use a generous deadline.
    await unary('Echo', Buffer.alloc(1));
    await expect(unary('Never', Buffer.alloc(1), { deadline: Date.now() + 1_000 })).rejects.toMatchObject({
      code: grpc.status.DEADLINE_EXCEEDED,
    });
    await cancelled.promise;
  });

  test('cancelling aborts the handler’s signal', async () => {
    const started = Promise.withResolvers<Call>();
    methods.set('/test.Test/Never', { kind: 'unary', handle: (_request, call) => started.resolve(call) });
    const call = client.makeUnaryRequest('/test.Test/Never', bytes, bytes, Buffer.alloc(1), () => undefined);
    const { signal } = await started.promise;
    call.cancel();
    if (!signal.aborted) await once(signal, 'abort');
  });

  test('streams in both directions, with messages from empty to 1 MB', async () => {
    const stream = client.makeBidiStreamRequest('/test.Test/EchoStream', bytes, bytes);
    const sizes = [0, 1, 16_379, 16_380, 70_000, 1_000_000, 3];
    const received: number[] = [];
    stream.on('data', (message: Buffer) => received.push(message.length));
    for (const size of sizes) stream.write(Buffer.alloc(size));
    stream.end();
    const [status] = await once(stream, 'status');
    expect([received, status.code]).toEqual([sizes, grpc.status.OK]);
  });

  test('flushes each streamed response without waiting for the next', async () => {
    const stream = client.makeBidiStreamRequest('/test.Test/EchoStream', bytes, bytes);
    for (const word of ['one', 'two', 'three']) {
      stream.write(Buffer.from(word));
      expect(String((await once(stream, 'data'))[0])).toBe(word);
    }
    stream.end();
    await once(stream.resume(), 'status');
  });

  test('streams many responses to one request', async () => {
    const stream = client.makeServerStreamRequest('/test.Test/Count', bytes, bytes, Buffer.from([100]));
    const numbers = (await stream.toArray()).map((message) => message[0]);
    expect(numbers).toEqual(Array.from({ length: 100 }, (_, index) => index));
  });
});

describe('back-pressure', () => {
  test('a handler that checks the result of send is paused while its client does not read', async () => {
    let sent = 0;
    methods.set('/test.Test/Count', {
      kind: 'server-stream',
      handle(_request, call) {
        const more = (): void => {
          while (!call.ended && sent < 200) {
            sent++;
            if (!call.send(Buffer.alloc(100_000))) return;
          }
          call.end();
        };
        call.onDrain = more;
        more();
      },
    });
    const session = open();
    const stream = request(session, '/test.Test/Count', { last: true });
    await once(stream, 'response');
    await settle();
    expect(sent).toBeLessThan(20);
    let received = 0;
    stream.on('data', (chunk: Buffer) => {
      received += chunk.length;
    });
    await once(stream, 'end');
    expect([sent, received]).toEqual([200, 200 * 100_005]);
  });

  test('small responses do not wait behind a large one, which is generated lazily', async () => {
    const pieces = 4_000;
    let made = 0;
    methods.set('/test.Test/Large', {
      kind: 'unary',
      handle: (_request, call) =>
        call.reply({
          length: pieces * 16_384,
          heldBytes: 16_384,
          *read() {
            for (; made < pieces; made++) yield Buffer.alloc(16_384, made);
          },
        }),
    });
    const session = open();
    const large = request(session, '/test.Test/Large', { last: true });
    await once(large, 'response');
    for (let count = 0; count < 20; count++) {
      const small = request(session, '/test.Test/Echo', { last: true, body: 'small' });
      expect(String(Buffer.concat(await small.toArray()))).toContain('small');
    }
    // The client has not read the large response yet.
    expect(made).toBeLessThan(pieces / 10);
    let received = 0;
    for await (const chunk of large) received += chunk.length;
    expect(received).toBe(pieces * 16_384 + 5);
  });

  test('defers new calls while many responses are unread', async () => {
    const answer = Buffer.alloc(1 << 20);
    let begun = 0;
    methods.set('/test.Test/Large', {
      kind: 'unary',
      handle(_request, call) {
        begun++;
        call.reply(answer);
      },
    });
    const session = open();
    const streams = Array.from({ length: 100 }, () => request(session, '/test.Test/Large', { last: true }));
    await settle();
    expect(begun).toBeLessThan(70);
    const sizes = await Promise.all(streams.map(async (stream) => Buffer.concat(await stream.toArray()).length));
    expect([begun, new Set(sizes)]).toEqual([100, new Set([answer.length + 5])]);
  });

  test('flow control stops a client from sending while its handler is paused', async () => {
    let seen = 0;
    let paused: Call | undefined;
    methods.set('/test.Test/EchoStream', {
      kind: 'stream',
      handle(call) {
        call.onMessage = (message) => {
          seen += message.length;
          if (paused) return;
          paused = call;
          call.pause();
        };
        call.onHalfClose = () => call.end();
      },
    });
    const stream = client.makeBidiStreamRequest('/test.Test/EchoStream', bytes, bytes);
    stream.on('data', () => undefined);
    let taken = 0;
    for (let index = 0; index < 200; index++) stream.write(Buffer.alloc(100_000), () => taken++);
    await settle();
    expect([seen, taken < 100]).toEqual([100_000, true]);
    stream.end();
    paused!.resume();
    await once(stream, 'status');
    expect(seen).toBe(200 * 100_000);
  });
});

describe('bad input', () => {
  test('closes a connection that does not speak HTTP/2', async () => {
    const socket = connectTcp(port, '127.0.0.1');
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    socket.resume();
    await once(socket, 'close');
    const random = connectTcp(port, '127.0.0.1');
    random.write(Buffer.from(Array.from({ length: 5_000 }, (_, index) => (index * 7919) % 251)));
    random.resume();
    await once(random, 'close');
    expect(String(await unary('Echo', Buffer.from('fine')))).toBe('fine');
  });

  test.each([
    ['a frame that is too long', '00ffff 00 00 00000001'],
    ['data on a stream that was never opened', '000001 00 00 00000005 00'],
    ['headers on an even stream', '000001 01 05 00000002 82'],
    ['a continuation of nothing', '000001 09 04 00000001 82'],
    ['a broken header block', '000001 01 05 00000001 ff'],
    ['a header block with another frame in between', '000001 01 00 00000001 82 000008 06 00 00000000 0000000000000000'],
    ['settings of the wrong size', '000005 04 00 00000000 0000000000'],
  ])('%s ends the connection with GOAWAY', async (_what, frames) => {
    const socket = connectTcp(port, '127.0.0.1');
    const empty = '000000040000000000';
    socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), hex(empty), hex(frames)]));
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    await once(socket, 'close');
    expect(frameTypes(Buffer.concat(chunks))).toContain(7);
  });

  test('closes the connection with GOAWAY after a flood of pings', async () => {
    const socket = connectTcp(port, '127.0.0.1');
    const ping = hex('000008060000000000 0000000000000000');
    const start = [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), hex('000000040000000000')];
    socket.write(Buffer.concat([...start, ...Array.from({ length: 1_100 }, () => ping)]));
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    await once(socket, 'close');
    expect(frameTypes(Buffer.concat(chunks)).at(-1)).toBe(7);
  });

  test('does not count bandwidth pings between calls as a flood', async () => {
    const socket = connectTcp(port, '127.0.0.1');
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    const start = [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), hex('000000040000000000')];
    const calls = Array.from({ length: 3_000 }, (_, index) =>
      Buffer.concat([
        rawHead(index * 2 + 1, index % 3 === 0 ? '/test.Test/Fail' : '/test.Test/Echo'),
        rawFrame(0, 1, index * 2 + 1, Buffer.alloc(5)),
        hex('000008060000000000 0000000000000000'),
      ]),
    );
    socket.write(Buffer.concat([...start, ...calls]));
    const answered = () => frameTypes(Buffer.concat(chunks)).filter((type) => type === 6).length;
    await until(() => socket.closed || answered() === calls.length);
    expect([answered(), frameTypes(Buffer.concat(chunks)).includes(7)]).toEqual([calls.length, false]);
    socket.destroy();
  });

  test('refuses streams beyond the limit, keeps the others, and cancels them when the client disconnects', async () => {
    let open_ = 0;
    methods.set('/test.Test/EchoStream', {
      kind: 'stream',
      handle(call) {
        open_++;
        call.onCancel = () => open_--;
      },
    });
    // This client ignores the advertised stream limit.
    const socket = connectTcp(port, '127.0.0.1');
    const received: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => received.push(chunk));
    socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), hex('000000040000000000')]));
    const frames = Array.from({ length: maxStreamsPerConnection + 10 }, (_, index) =>
      rawHead(index * 2 + 1, '/test.Test/EchoStream'),
    );
    socket.write(Buffer.concat(frames));
    await until(() => frameTypes(Buffer.concat(received)).filter((type) => type === 3).length === 10);
    expect(open_).toBe(maxStreamsPerConnection);
    socket.destroy();
    await until(() => open_ === 0);
    expect(String(await unary('Echo', Buffer.from('fine')))).toBe('fine');
  });

  test('rejects a non-gRPC request with status 415', async () => {
    const stream = open().request({ ':method': 'GET', ':path': '/test.Test/Echo' });
    stream.end();
    const [headers] = await once(stream, 'response');
    expect(headers[':status']).toBe(415);
    expect(String(Buffer.concat(await stream.toArray()))).toContain('this port accepts only gRPC');
  });

  test('accepts a gzip message, and refuses other encodings and a message that is too large after decompression', async () => {
    const ask = async (body: Buffer, encoding: string) => {
      const stream = open().request({
        ':method': 'POST',
        ':path': '/test.Test/Echo',
        'content-type': 'application/grpc',
        'grpc-encoding': encoding,
      });
      const prefix = Buffer.from([1, 0, 0, 0, 0]);
      prefix.writeUInt32BE(body.length, 1);
      stream.end(Buffer.concat([prefix, body]));
      const [headers] = await once(stream, 'response');
      const trailers = once(stream, 'trailers').then(([one]) => one);
      const answer = Buffer.concat(await stream.toArray());
      return headers['grpc-status'] ? headers : { ...(await trailers), answer: String(answer.subarray(5)) };
    };
    expect(await ask(gzipSync('hello'), 'gzip')).toMatchObject({ 'grpc-status': '0', answer: 'hello' });
    expect(await ask(gzipSync(Buffer.alloc(maxMessageBytes + 1)), 'gzip')).toMatchObject({ 'grpc-status': '8' });
    expect(await ask(Buffer.from('x'), 'zstd')).toMatchObject({
      'grpc-status': '12',
      'grpc-accept-encoding': 'identity,gzip',
    });
  });
});

test('serves a client that sets the header table size to 0', async () => {
  const session = open({ headerTableSize: 0 });
  for (const text of ['one', 'two']) {
    const stream = request(session, '/test.Test/Echo', { last: true, body: text });
    const [headers] = await once(stream, 'response');
    stream.resume();
    const [trailers] = await once(stream, 'trailers');
    expect([headers['content-type'], trailers['grpc-status']]).toEqual(['application/grpc', '0']);
  }
});

test('stop lets a running call finish, and later calls fail', async () => {
  const started = Promise.withResolvers<Call>();
  methods.set('/test.Test/Never', { kind: 'unary', handle: (_request, call) => started.resolve(call) });
  const running = unary('Never', Buffer.from('x'));
  const call = await started.promise;
  const stopped = server.stop();
  call.reply(Buffer.from('done'));
  expect(String(await running)).toBe('done');
  await stopped;
  await expect(unary('Echo', Buffer.alloc(1), { deadline: Date.now() + 300 })).rejects.toMatchObject({ code: 14 });
});

function open(settings = {}): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`, { settings });
  cleanUps.push(() => session.destroy());
  return session;
}

function request(
  session: ClientHttp2Session,
  path: string,
  options: { last: boolean; body?: string },
): ClientHttp2Stream {
  const stream = session.request({
    ':method': constants.HTTP2_METHOD_POST,
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  const body = Buffer.from(options.body ?? '');
  const frame = Buffer.concat([Buffer.alloc(5), body]);
  frame.writeUInt32BE(body.length, 1);
  if (options.last) stream.end(frame);
  else stream.write(frame);
  return stream;
}

/** Builds a raw frame, so that tests can violate the protocol. */
function rawFrame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

function rawHead(stream: number, path: string): Buffer {
  const contentType = 'application/grpc';
  return rawFrame(
    1,
    4,
    stream,
    Buffer.concat([
      Buffer.from([0x83, 0x86, 0x04, path.length]),
      Buffer.from(path),
      Buffer.from([0x0f, 0x10, contentType.length]),
      Buffer.from(contentType),
    ]),
  );
}

function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(' ', ''), 'hex');
}

function frameTypes(received: Buffer): number[] {
  const types: number[] = [];
  for (let position = 0; position + 9 <= received.length; position += 9 + received.readUIntBE(position, 3))
    types.push(received[position + 3]!);
  return types;
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 5));
}

/** Waits about 200 ms, so that data in flight can arrive. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setTimeout(resolve, 4));
}

test.runIf(process.platform === 'linux')(
  'a server with several acceptors serves concurrent clients, and no other server can bind its port until it stops',
  async () => {
    const options = { methods: new Map<string, Method>(), acceptors: 4, onFailure: () => undefined };
    const port = await freePort();
    const own = new LeanServer(options);
    expect(await own.listen(ownHost, port)).toBe(port);
    const greeted = Array.from({ length: 16 }, async () => {
      const socket = connectTcp({ host: ownHost, port });
      socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      await once(socket, 'data');
      socket.destroy();
    });
    await Promise.all(greeted);
    await expect(new LeanServer(options).listen(ownHost, port)).rejects.toMatchObject({ code: 'EADDRINUSE' });
    await own.stop();
    const next = new LeanServer(options);
    expect(await next.listen(ownHost, port)).toBe(port);
    next.close();
  },
);
