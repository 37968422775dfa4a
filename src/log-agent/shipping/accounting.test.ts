/**
 * Checks that delivered + counted as dropped = written, for several outputs and many ways in which a receiver can fail.
 * A shipper reads real files, and its receiver returns the faulty reply throughout the first attempt.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer as createHttpServer, type ServerResponse, STATUS_CODES } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { ContainerLog } from '../files/container-log.ts';
import { Positions } from '../files/positions.ts';
import { createOutput, type LogOutput, type OutputConfig } from '../outputs/index.ts';
import { S3Output } from '../outputs/s3/s3-output.ts';
import { ForwardReceiver } from '../receivers/forward.ts';
import type { FieldValue, LogRecord } from '../record.ts';
import { ContainerWriter } from '../testing/container-writer.ts';
import { sampleRecord, sampleSource } from '../testing/sample-records.ts';
import { Shipper } from './shipper.ts';

const timeout = 120_000;
const context = { node: 'here' };
const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index);
/**
 * The registered non-1xx HTTP statuses and some that proxies use; with TRIMAST_FULL=1, every status from 200 to 599.
 */
const statuses = range(200, 599).filter(
  (status) =>
    process.env.TRIMAST_FULL === '1' || status in STATUS_CODES || [260, 299, 444, 499, 520, 599].includes(status),
);
/** A marker in every faulty reply. A namespace's pipeline must not expose it in its status. */
const planted = 'PLANTED';
const linesIn = (body: Buffer): string[] => body.toString('latin1').match(/line-\d+-\d/g) ?? [];

/** A receiver's faulty behavior, and how many of a batch's three lines may be dropped because of it. */
interface Fault<T> {
  readonly name: string;
  readonly dropped?: number;
  act(target: T, lines: readonly string[]): unknown;
}

/** Records what the fake receiver got, and holds the fault that it simulates. */
class Ledger<T> {
  readonly delivered = new Set<string>();
  readonly userAgents = new Set<unknown>();
  fault: Fault<T> | undefined;

  accept(lines: readonly string[]): void {
    for (const line of lines) this.delivered.add(line);
  }
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, ownHost), 'listening');
  onTestFinished(() => void server.close());
  return `${ownHost}:${(server.address() as AddressInfo).port}`;
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'accounting-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function account<T>(output: LogOutput, ledger: Ledger<T>, faults: readonly Fault<T>[]): Promise<void> {
  const folder = temporaryFolder();
  const positions = new Positions(join(folder, 'positions.jsonl'));
  let state = { dropped: 0, problems: [] as string[], done: Promise.withResolvers<void>() };
  let isPausing = false;
  // Only the pause before a retry is shortened.
  const clock: Clock = {
    ...systemClock,
    setTimer(delayMs, callback) {
      const cancel = systemClock.setTimer(isPausing ? 0 : delayMs, callback);
      isPausing = false;
      return cancel;
    },
  };
  const set = positions.set.bind(positions);
  positions.set = (pipeline, marks) => {
    set(pipeline, marks);
    state.done.resolve();
  };
  const shipper = new Shipper({
    ...{ pipeline: 'p', output, positions, clock, logger: silentLogger, hidesReplies: true },
    onOutcome(problem) {
      if (problem === undefined) return;
      state.problems.push(problem);
      ledger.fault = undefined;
      isPausing = true;
    },
    onRefused(count, problem) {
      state.dropped += count;
      state.problems.push(problem);
    },
  });
  onTestFinished(() => shipper.stop().then(() => positions.close()));
  for (const [index, fault] of faults.entries()) {
    const name = `c${index}`;
    const writer = new ContainerWriter(folder, { namespace: 'shop', name: 'web', uid: 'u' }, name);
    writer.write(range(0, 2).map((line) => `line-${index}-${line}`));
    state = { dropped: 0, problems: [], done: Promise.withResolvers() };
    ledger.delivered.clear();
    ledger.fault = fault;
    const log = new ContainerLog({
      ...{ pipeline: 'p', folder: writer.folder, name, lines: undefined, sinceMs: 0, positions, clock },
      transformOf: () => (event, id) => ({ ...event, source: sampleSource, id, fields: {} }),
    });
    shipper.add(name, log);
    await state.done.promise;
    await shipper.remove(name);
    const { dropped = 0 } = fault;
    expect([ledger.delivered.size, state.dropped], fault.name).toEqual([3 - dropped, dropped]);
    expect(state.problems.join(), fault.name).toMatch(/./);
    expect(state.problems.join(), fault.name).not.toContain(planted);
  }
}

describe('over HTTP', () => {
  const reply = (status: number, body: string | Buffer, headers = {}): Fault<ServerResponse> => ({
    name: `${status} ${JSON.stringify(headers)} ${body}`,
    act: (response) => response.writeHead(status, headers).end(body),
    dropped: status === 413 ? 3 : 0,
  });
  const raw = (name: string, bytes: string): Fault<ServerResponse> => ({
    name,
    act: ({ socket }) => socket!.end(bytes),
  });
  const faults: Fault<ServerResponse>[] = [
    // Skip 204, which has no body and is therefore a valid confirmation.
    ...statuses.filter((status) => status !== 204).map((status) => reply(status, `<html>${planted}</html>`)),
    ...[203, 260, 301, 400, 408, 413, 429, 500].map((status) => reply(status, '')),
    ...[
      planted,
      `{"error":"${planted}"}`,
      '{"errors":true,"items":[null,1,{}]}',
      '{"items":7}',
      'null',
      '\xff\0',
    ].flatMap((body) => [reply(200, body), reply(200, body, { 'content-type': 'application/json' })]),
    reply(200, planted, { 'content-encoding': 'gzip' }),
    reply(503, '', { 'retry-after': '0' }),
    { name: 'a reset', act: ({ socket }) => socket!.resetAndDestroy() },
    raw('an end without a reply', ''),
    raw('an end within the headers', 'HTTP/1.1 200 OK\r\ncontent-'),
    raw('an end within the body', 'HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n'),
    raw('an end between chunks', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n'),
    raw('an interim reply only', 'HTTP/1.1 100 Continue\r\n\r\n'),
    raw('another protocol', `SSH-2.0-${planted}\r\n`),
  ];
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  const isBad = (line: string) => line.endsWith('-1');
  const item = (line: string) => ({
    create: isBad(line)
      ? { status: 400, error: { type: 'mapper_parsing_exception', reason: planted } }
      : { status: 201 },
  });

  interface Protocol {
    create(url: string): LogOutput;
    readonly confirmation: string;
    /** Replies to a request with the bad line. With `accept`, the receiver keeps the other lines. */
    readonly refusals: readonly { status: number; accept: boolean; body(lines: readonly string[]): string }[];
  }
  const protocols: Record<string, Protocol> = {
    loki: {
      create: (url) => createOutput({ type: 'loki', url }, context),
      confirmation: '',
      refusals: [
        { status: 400, accept: true, body: () => `${planted}, total ignored: 1 out of 3` },
        { status: 400, accept: true, body: () => `entry for stream '{a="${planted}"}' is wrong` },
        { status: 400, accept: false, body: () => `loghttp.PushRequest: ${planted}` },
      ],
    },
    otlp: {
      create: (url) => createOutput({ type: 'otlp', protocol: 'http', url }, context),
      confirmation: '',
      refusals: [
        { status: 200, accept: true, body: () => `\x0a\x0b\x08\x01\x12\x07${planted}` },
        { status: 400, accept: false, body: () => `\x08\x03\x12\x07${planted}` },
      ],
    },
    elasticsearch: {
      create: (url) => createOutput({ type: 'elasticsearch', url }, context),
      confirmation: '{"errors":false}',
      refusals: [
        { status: 200, accept: true, body: (lines) => JSON.stringify({ errors: true, items: lines.map(item) }) },
      ],
    },
    s3: {
      create: (endpoint) => new S3Output({ type: 's3', bucket: 'logs', endpoint, ...credentials }, context, 0),
      confirmation: '',
      refusals: [],
    },
  };

  test.each(Object.entries(protocols))(
    '%s delivers every line or counts it as dropped',
    { timeout },
    async (_, { create, confirmation, refusals }) => {
      const ledger = new Ledger<ServerResponse>();
      const confirm = (response: ServerResponse, lines: readonly string[]) => {
        ledger.accept(lines);
        response.end(confirmation);
      };
      const server = createHttpServer(async (request, response) => {
        const lines = linesIn(gunzipSync(await buffer(request)));
        ledger.userAgents.add(request.headers['user-agent']);
        (ledger.fault?.act ?? confirm)(response, lines);
      });
      const tooLarge = { status: 413, accept: false, body: () => planted };
      const oneBadLine = [...refusals, tooLarge].map(
        ({ status, accept, body }): Fault<ServerResponse> => ({
          name: `one line is refused with ${status} ${body([])}`,
          dropped: 1,
          act(response, lines) {
            if (!lines.some(isBad)) return confirm(response, lines);
            if (accept) ledger.accept(lines.filter((line) => !isBad(line)));
            return response.writeHead(status).end(body(lines));
          },
        }),
      );
      await account(create(`http://${await listen(server)}`), ledger, [...faults, ...oneBadLine]);
      expect([...ledger.userAgents]).toEqual(['trimast-log-agent']);
    },
  );
});

test('otlp over gRPC delivers every line or counts it as dropped', { timeout }, async () => {
  const frame = (message: string, flag = 0) => Buffer.from([flag, 0, 0, 0, message.length, ...Buffer.from(message)]);
  const answer = (stream: ServerHttp2Stream, status: number | string, body: Buffer = Buffer.alloc(0)) => {
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status, 'grpc-message': planted }));
    stream.end(body);
  };
  const ledger = new Ledger<ServerHttp2Stream>();
  const confirm = (stream: ServerHttp2Stream, lines: readonly string[]) => {
    ledger.accept(lines);
    answer(stream, 0, frame(''));
  };
  const unreadable = [
    Buffer.alloc(0),
    frame(planted),
    frame(planted, 1),
    frame('', 7),
    frame('\x0a\x00').subarray(0, 5),
  ];
  const faults: Fault<ServerHttp2Stream>[] = [
    ...[...range(1, 17), '', planted].map(
      (status): Fault<ServerHttp2Stream> => ({
        name: `gRPC status "${status}"`,
        dropped: status === 3 ? 3 : 0,
        act: (stream) => answer(stream, status, frame('')),
      }),
    ),
    ...statuses.map(
      (status): Fault<ServerHttp2Stream> => ({
        name: `HTTP status ${status}`,
        dropped: status === 413 ? 3 : 0,
        act: (stream) => stream.respond({ ':status': status }, { endStream: true }),
      }),
    ),
    ...unreadable.map(
      (body): Fault<ServerHttp2Stream> => ({
        name: `OK with ${body.toString('hex')}`,
        act: (stream) => answer(stream, 0, body),
      }),
    ),
    { name: 'a reset stream', act: (stream) => stream.close(2) },
    { name: 'an end without a reply', act: (stream) => stream.session!.destroy() },
    {
      name: 'an end before the trailers',
      act(stream) {
        stream.respond({ 'content-type': 'application/grpc' });
        stream.write(frame(''), () => stream.session!.destroy());
      },
    },
    { name: 'more rejected than sent', dropped: 3, act: (stream) => answer(stream, 0, frame('\x0a\x02\x08\x63')) },
    {
      name: 'one invalid line',
      dropped: 1,
      act: (stream, lines) => (lines.some((line) => line.endsWith('-1')) ? answer(stream, 3) : confirm(stream, lines)),
    },
  ];
  const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream, headers) => {
    const pieces: Buffer[] = [];
    ledger.userAgents.add(headers['user-agent']);
    stream.on('error', () => undefined).on('data', (piece: Buffer) => pieces.push(piece));
    stream.on('end', () =>
      (ledger.fault?.act ?? confirm)(stream, linesIn(gunzipSync(Buffer.concat(pieces).subarray(5)))),
    );
  });
  await account(createOutput({ type: 'otlp', url: `http://${await listen(server)}` }, context), ledger, faults);
  expect([...ledger.userAgents]).toEqual(['trimast-log-agent']);
});

test('forward delivers every line or counts it as dropped', { timeout }, async () => {
  const ledger = new Ledger<Socket>();
  const take = async (records: readonly LogRecord[]) => ledger.accept(records.map(({ text }) => text));
  const receiver = new ForwardReceiver({ node: 'r', host: ownHost, port: 0, logger: silentLogger, take });
  const port = await receiver.listen();
  onTestFinished(() => receiver.close());
  const relay = createServer((client) => {
    const upstream = connect(port, ownHost).on('error', () => client.destroy());
    upstream.pipe(client);
    client.on('error', () => undefined).on('close', () => upstream.destroy());
    client.on('data', (piece) => (ledger.fault ? ledger.fault.act(client, []) : upstream.write(piece)));
  });
  const replies = ['', `HTTP/1.1 400 ${planted}\r\n\r\n`, '\xc1', `\x81\xa3ack\xa7${planted}`, '\x81\xa3ack\xb8'];
  const faults: Fault<Socket>[] = [
    { name: 'a reset', act: (socket) => socket.resetAndDestroy() },
    ...replies.map(
      (bytes): Fault<Socket> => ({ name: JSON.stringify(bytes), act: (socket) => socket.end(bytes, 'latin1') }),
    ),
  ];
  await account(createOutput({ type: 'forward', servers: [await listen(relay)] }, context), ledger, faults);
});

test.each(['loki', 'otlp', 'elasticsearch', 's3', 'forward', 'syslog', 'file'] as const)(
  '%s falls back to text for an event that it cannot encode, and sends the rest of the batch',
  async (type) => {
    const pieces: Buffer[] = [];
    const http = createHttpServer(async (request, response) => {
      pieces.push(gunzipSync(await buffer(request)));
      response.end(type === 'elasticsearch' ? '{"errors":false}' : '');
    });
    const tcp = createServer((socket) =>
      socket.on('error', () => undefined).on('data', (piece: Buffer) => pieces.push(piece)),
    );
    const [url, server, path] = [`http://${await listen(http)}`, await listen(tcp), join(temporaryFolder(), 'out')];
    const config = {
      ...{ type, url, protocol: 'http', server, servers: [server], acknowledge: false, compression: 'none', path },
      ...{ endpoint: url, bucket: 'logs', accessKeyId: 'a', secretAccessKey: 'b' },
    };
    const output = createOutput(config as OutputConfig, context);
    onTestFinished(() => output.close());
    const loop: Record<string, FieldValue> = { note: 'line-0-1' };
    loop.self = loop;
    const records = [
      sampleRecord(0, { text: 'line-0-0', timeNs: 10n ** 30n }),
      sampleRecord(1, { text: '', fields: loop }),
      sampleRecord(2, { text: 'line-0-2' }),
    ];
    await output.send(records, 'b', new AbortController().signal);
    const written = () => (type === 'file' ? readFileSync(path) : Buffer.concat(pieces));
    await expect.poll(() => linesIn(written()), { timeout }).toEqual(['line-0-0', 'line-0-1', 'line-0-2']);
  },
);
