/**
 * Tests the forward output against the forward receiver. Messages of other agents are written by hand from the protocol
 * specification.
 */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, test } from 'vitest';
import { silentLogger } from '../../../lib/logger.ts';
import { MsgpackFrames, MsgpackReader, MsgpackWriter } from '../../../lib/msgpack/index.ts';
import { ownHost } from '../../../lib/testing/own-host.ts';
import { createCa, issueCertificate } from '../../../pki/certificate-authority.ts';
import { ForwardReceiver, type ForwardReceiverOptions } from '../../receivers/forward.ts';
import type { LogRecord } from '../../record.ts';
import { sampleRecords, sampleSource } from '../../testing/sample-records.ts';
import type { ForwardConfig } from './config.ts';
import { ForwardOutput } from './forward-output.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

const { signal } = new AbortController();

async function receiver(options: Partial<ForwardReceiverOptions> = {}): Promise<{ at: string; got: LogRecord[] }> {
  const got: LogRecord[] = [];
  const take = async (records: readonly LogRecord[]) => void got.push(...records);
  const one = new ForwardReceiver({ node: 'there', host: ownHost, port: 0, take, logger: silentLogger, ...options });
  const port = await one.listen();
  ends.push(() => one.close());
  return { at: `${ownHost}:${port}`, got };
}

function output(servers: string[], config: Partial<ForwardConfig> = {}): ForwardOutput {
  const one = new ForwardOutput({ type: 'forward', servers, ...config }, { node: 'here' });
  ends.push(() => one.close());
  return one;
}

/** Returns the records as the receiver reports them: with the tag, and without `attempt`. */
const withTag = (records: LogRecord[]) =>
  records.map(({ source: { attempt: _, ...source }, ...record }) => {
    const { namespace, pod, container } = source;
    return { ...record, source: { ...source, tag: `kube.${namespace}.${pod}.${container}` } };
  });

describe('events arrive as they were sent', () => {
  test.each(['gzip', 'none'] as const)(
    'with compression %s, from several sources and in several batches',
    async (compression) => {
      const { at, got } = await receiver();
      const other = { ...sampleSource, pod: 'db-0', container: 'db' };
      const fields = { level: 'info', size: 2 ** 40, share: 0.5, small: -3, tags: ['ä', null, { ok: true }] };
      const records = [...sampleRecords(50, { fields }), ...sampleRecords(50, { source: other, stream: 'stderr' })];
      const one = output([at], { compression });
      await one.send(records, 'batch-1', signal);
      await one.send(records.slice(0, 1), 'batch-2', signal);
      expect(got).toEqual(withTag([...records, records[0]!]));
    },
  );

  test('over TLS, but only with the correct shared key and password', async () => {
    const ca = await createCa('logs');
    const { certificatePem: cert, keyPem: key } = await issueCertificate(ca, {
      commonName: 'receiver',
      organizations: [],
      usages: ['server'],
      ips: [ownHost],
    });
    const { at, got } = await receiver({ tls: { cert, key }, sharedKey: 'sesame', users: { ann: 'pass' } });
    const tls = { ca: ca.certificatePem };
    const send = (config: Partial<ForwardConfig>) =>
      output([at], { tls, ...config }).send(sampleRecords(3), 'b', signal);
    await send({ sharedKey: 'sesame', username: 'ann', password: 'pass' });
    expect(got).toHaveLength(3);
    await expect(send({ sharedKey: 'sesame', username: 'ann', password: 'wrong' })).rejects.toThrow(
      'username/password',
    );
    await expect(send({ sharedKey: 'other' })).rejects.toMatchObject({
      isTemporary: true,
      message: expect.stringMatching(/shared_key mismatch/),
    });
    await expect(send({})).rejects.toThrow('set sharedKey');
    expect(got).toHaveLength(3);
  });
});

describe('when receivers fail', () => {
  test('a batch is delivered although one of two receivers cannot store it', async () => {
    const broken = await receiver({ take: () => Promise.reject(new Error('disk full')) });
    const { at, got } = await receiver();
    await output([broken.at, at]).send(sampleRecords(5), 'b', signal);
    expect(got).toHaveLength(5);
  });

  test('the output reconnects if an idle connection was closed', async () => {
    let cut: Socket | undefined;
    const { at, got } = await receiver();
    const [host, port] = at.split(':') as [string, string];
    const between = createServer((socket) => {
      cut = socket;
      socket.pipe(connect(Number(port), host)).pipe(socket);
    });
    const one = output([`${ownHost}:${await listen(between)}`]);
    await one.send(sampleRecords(1), 'b1', signal);
    cut!.destroy();
    await one.send(sampleRecords(1), 'b2', signal);
    expect(got).toHaveLength(2);
  });

  test('only unacknowledged events are marked for retry', async () => {
    const take = async ([first]: readonly LogRecord[]) => {
      if (first!.source.pod === 'db-0') throw new Error('disk full');
    };
    const { at } = await receiver({ take });
    const records = [0, 1, 2, 3].flatMap((index) =>
      sampleRecords(1, { source: index % 2 === 0 ? sampleSource : { ...sampleSource, pod: 'db-0' } }),
    );
    await expect(output([at]).send(records, 'b', signal)).rejects.toMatchObject({ isTemporary: true, again: [1, 3] });
  });

  test('an unreachable or unacknowledging receiver is reported as an error', async () => {
    const silent = createServer((socket) => void socket.resume());
    const at = `${ownHost}:${await listen(silent)}`;
    const sent = output([at], { acknowledgeTimeoutMs: 100 }).send(sampleRecords(1), 'b', signal);
    await expect(sent).rejects.toThrow('did not acknowledge a chunk of events within 0.1 s');
    await output([at], { acknowledge: false }).send(sampleRecords(1), 'b', signal);
    silent.close();
    await expect(output([`${ownHost}:1`]).send(sampleRecords(1), 'b', signal)).rejects.toThrow(
      'the connection was refused',
    );
  });

  test('a send to a receiver that is slower than acknowledgeTimeoutMs succeeds after a few retries', async () => {
    const taken: number[] = [];
    const take = async (records: readonly LogRecord[]) => {
      await new Promise((resolve) => setTimeout(resolve, 300));
      taken.push(records.length);
    };
    const { at } = await receiver({ take });
    const one = output([at], { acknowledgeTimeoutMs: 50 });
    for (let tries = 0; ; tries++) {
      const isOver = await one.send(sampleRecords(1), 'b', signal).then(
        () => true,
        () => false,
      );
      if (isOver) break;
      expect(tries).toBeLessThan(8);
    }
    expect(taken.length).toBeGreaterThan(0);
  });

  test('aborting the signal ends the send', async () => {
    const silent = createServer((socket) => void socket.resume());
    const one = output([`${ownHost}:${await listen(silent)}`]);
    const giveUp = new AbortController();
    const sent = one.send(sampleRecords(1), 'b', giveUp.signal);
    giveUp.abort(new Error('enough'));
    await expect(sent).rejects.toMatchObject({ isTemporary: true, again: [0] });
  });
});

async function listen(server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
  });
  await once(server.listen(0, ownHost), 'listening');
  ends.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as { port: number }).port;
}

describe('messages from other agents', () => {
  const entry = (writer: MsgpackWriter, name: string, value: string, seconds = 1_500_000_000) => {
    writer.array(2);
    writer.number(seconds);
    writer.map(1);
    writer.text(name);
    writer.text(value);
  };
  const message = (write: (writer: MsgpackWriter) => void) => {
    const writer = new MsgpackWriter();
    write(writer);
    return writer.take();
  };
  const packed = message((writer) => {
    entry(writer, 'log', 'one\n');
    entry(writer, 'message', 'two');
  });
  const options = (writer: MsgpackWriter, ...pairs: string[]) => {
    writer.map(pairs.length / 2);
    for (const text of pairs) writer.text(text);
  };

  async function exchange(...messages: Buffer[]): Promise<{ texts: string[]; acks: unknown[]; got: LogRecord[] }> {
    const { at, got } = await receiver();
    const [host, port] = at.split(':') as [string, string];
    const socket = connect(Number(port), host);
    socket.end(Buffer.concat(messages));
    const frames = new MsgpackFrames(1_000);
    const acks: unknown[] = [];
    for await (const piece of socket) for (const ack of frames.push(piece)) acks.push(new MsgpackReader(ack).read());
    return { texts: got.map(({ text }) => text), acks: acks.map((ack) => ({ ...(ack as object) })), got };
  }

  test('accepts all modes and heartbeats, and acknowledges on request', async () => {
    const { texts, acks, got } = await exchange(
      message((writer) => {
        writer.array(4);
        writer.text('app.a');
        writer.number(1_500_000_000);
        writer.map(2);
        writer.text('message');
        writer.text('zero');
        writer.text('n');
        writer.number(1);
        options(writer, 'chunk', 'c0');
      }),
      message((writer) => writer.nil()),
      message((writer) => {
        writer.array(2);
        writer.text('app.b');
        writer.array(2);
        entry(writer, 'message', 'a');
        writer.number(5);
      }),
      message((writer) => {
        writer.array(3);
        writer.text('app.c');
        writer.binary(packed);
        options(writer, 'chunk', 'c1');
      }),
      message((writer) => {
        writer.array(3);
        writer.text('app.d');
        writer.binary(Buffer.concat([gzipSync(packed), gzipSync(packed)]));
        options(writer, 'compressed', 'gzip', 'chunk', 'c2');
      }),
    );
    expect(texts).toEqual(['zero', 'a', 'one', 'two', 'one', 'two', 'one', 'two']);
    expect(acks).toEqual([{ ack: 'c0' }, { ack: 'c1' }, { ack: 'c2' }]);
    expect(got[0]).toEqual({
      source: { kind: 'forward', node: 'there', tag: 'app.a', labels: {}, annotations: {} },
      id: 'c0/0',
      timeNs: 1_500_000_000_000_000_000n,
      stream: '',
      text: 'zero',
      fields: { n: 1 },
    });
  });

  test('accepts entries that old senders pack as a string', async () => {
    // A str16 value whose timestamp bytes are not valid UTF-8.
    const header = Buffer.from([0x92, 0xa1, 0x74, 0xda, packed.length >> 8, packed.length & 255]);
    expect((await exchange(Buffer.concat([header, packed]))).texts).toEqual(['one', 'two']);
  });

  test('invalid input delivers no events and is not acknowledged', async () => {
    expect(await exchange(Buffer.from('GET / HTTP/1.1\r\n\r\n'))).toMatchObject({ texts: [], acks: [] });
  });
});
