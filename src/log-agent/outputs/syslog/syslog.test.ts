import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { afterEach, expect, test } from 'vitest';
import { ownHost } from '../../../lib/testing/own-host.ts';
import { createCa, issueCertificate } from '../../../pki/certificate-authority.ts';
import { sampleRecord } from '../../testing/sample-records.ts';
import type { SyslogConfig } from './config.ts';
import { MessageEncoder } from './encode-message.ts';
import { SyslogOutput } from './syslog-output.ts';

const { signal } = new AbortController();
const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

function output(port: number, config: Partial<SyslogConfig>): SyslogOutput {
  const one = new SyslogOutput({ type: 'syslog', server: `${ownHost}:${port}`, ...config }, { node: 'here' });
  ends.push(() => one.close());
  return one;
}

const records = [sampleRecord(0, { text: 'zwölf\nZeilen' }), sampleRecord(1)];
const expected = records.map((record) => new MessageEncoder(1).encode(record));

test('a message has priority, time, names and structured data', () => {
  const fields = { level: 'Error', 'a b': 'say "x]\\"', n: 1 };
  const [withText, without] = [sampleRecord(0, { fields }), sampleRecord(0, { fields, text: '' })];
  const head =
    '<131>1 2026-12-23T04:26:40.123456Z worker-1 web web-7d4b9c-x2x4z - [kubernetes@32473 id="worker-1/web/0/0"';
  const source =
    'namespace="shop" pod="web-7d4b9c-x2x4z" pod_uid="0b6d5c9e-6a3f-4a7e-9a53-0c5d8b1c7f11" container="web"';
  const encoder = new MessageEncoder(16);
  const own = String.raw`[fields@32473 level="Error" a_b="say \"x\]\\\"" n="1"]`;
  expect(encoder.encode(withText)).toBe(`${head} ${source}]${own} GET /cart/0 200 in 12 ms`);
  expect(encoder.encode(without)).toBe(`${head} ${source}] ${JSON.stringify(fields)}`);
});

test.each(['tcp', 'tls'] as const)(
  'sends length-prefixed messages over %s, and reconnects after the server closes',
  async (transport) => {
    const ca = await createCa('logs');
    const { certificatePem: cert, keyPem: key } = await issueCertificate(ca, {
      commonName: 'syslog',
      organizations: [],
      usages: ['server'],
      ips: [ownHost],
    });
    let text = Buffer.alloc(0);
    let got = Promise.withResolvers<void>();
    const take = (socket: Socket) => {
      socket.on('error', () => undefined);
      socket.on('data', (piece: Buffer) => {
        text = Buffer.concat([text, piece]);
        if (text.toString().endsWith(records[1]!.text)) socket.end(() => got.resolve());
      });
    };
    const server = transport === 'tls' ? createTlsServer({ cert, key }, take) : createServer(take);
    await once(server.listen(0, ownHost), 'listening');
    ends.push(() => server.close());
    const one = output((server.address() as AddressInfo).port, { transport, tls: { ca: ca.certificatePem } });
    await one.send(records, 'a', signal);
    await got.promise;
    const framed = expected.map((message) => `${Buffer.byteLength(message)} ${message}`).join('');
    expect(text.toString()).toBe(framed);
    text = Buffer.alloc(0);
    got = Promise.withResolvers();
    // Poll, because the output may not have seen the close yet.
    const sendAgain = async () => {
      await one.send(records, 'b', signal);
      return text.toString();
    };
    await expect.poll(sendAgain).toContain(framed);
  },
);

test('each message is a datagram over UDP', async () => {
  const server = createSocket('udp4');
  const got: string[] = [];
  server.on('message', (message) => got.push(message.toString()));
  server.bind(0, ownHost);
  await once(server, 'listening');
  ends.push(() => server.close());
  await output(server.address().port, { transport: 'udp' }).send(records, 'a', signal);
  await expect.poll(() => got).toEqual(expected);
});

test('an unreachable server is a temporary error', async () => {
  await expect(output(1, {}).send(records, 'a', signal)).rejects.toMatchObject({
    isTemporary: true,
    message: `syslog ${ownHost}:1: the connection was refused`,
  });
});

test("a long event is split into frames below rsyslog's limit of 200,000 bytes, and none of its text is lost", async () => {
  const text = '€😀'.repeat(30_000);
  const pieces: Buffer[] = [];
  const server = createServer((socket) => socket.on('data', (piece: Buffer) => pieces.push(piece)));
  ends.push(() => server.close());
  await once(server.listen(0, ownHost), 'listening');
  await output((server.address() as AddressInfo).port, {}).send([sampleRecord(0, { text })], 'b', signal);
  const received = () => Buffer.concat(pieces).toString();
  await expect.poll(() => received().replace(/[ -~]/g, '') === text, { timeout: 30_000 }).toBe(true);
  expect(
    received()
      .match(/\d+(?= <14>1 )/g)!
      .map((length) => Number(length) < 200_000),
  ).toEqual([true, true]);
});

test('a long event is split at maxMessageBytes, over UDP too, and keeps its severity', async () => {
  const server = createSocket('udp4');
  const got: string[] = [];
  server.on('message', (message) => got.push(message.toString()));
  await once(server.bind(0, ownHost), 'listening');
  ends.push(() => server.close());
  const record = sampleRecord(0, { text: '€'.repeat(1_000), fields: { level: 'error' } });
  await output(server.address().port, { transport: 'udp', maxMessageBytes: 1_024 }).send([record], 'a', signal);
  await expect.poll(() => got.join('').replace(/[ -~]/g, '')).toBe(record.text);
  expect(got.filter((message) => Buffer.byteLength(message) > 1_024 || !message.startsWith('<11>'))).toEqual([]);
});

test('an empty line stays empty', () => {
  expect(new MessageEncoder(1).encode(sampleRecord(0, { text: '' }))).toMatch(/\] $/);
});

test.each(['resetAndDestroy', 'end'] as const)(
  'data that a server discards before it calls %s() is resent, even if no new batch arrives',
  async (cut) => {
    let connections = 0;
    let text = '';
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      if (++connections === 1) socket.once('data', () => socket[cut]());
      else socket.on('data', (piece) => (text += piece));
    });
    await once(server.listen(0, ownHost), 'listening');
    ends.push(() => server.close());
    await output((server.address() as AddressInfo).port, {}).send([records[1]!], 'a', signal);
    await expect.poll(() => text, { timeout: 30_000 }).toBe(`${Buffer.byteLength(expected[1]!)} ${expected[1]}`);
  },
);
