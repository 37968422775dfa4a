/**
 * Takes events from others' agents by Fluentd's forward protocol v1: Fluentd, Fluent Bit, Docker's log driver, loggers in programs. A message is confirmed
 * when its events are taken; until then its connection is not read, so a sender feels when there is too much.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { Logger } from '../../lib/logger.ts';
import { MsgpackFrames, MsgpackWriter } from '../../lib/msgpack/index.ts';
import { serverTls } from '../../lib/tls/server-policy.ts';
import { writeHelo, writePong } from '../forward-protocol/server-handshake.ts';
import type { LogRecord } from '../record.ts';
import { readForwardMessage } from './read-forward-message.ts';
import { EntryRecords } from './record-of-entry.ts';

const maxConnections = 512;
const maxMessageBytes = 32 << 20;
const maxUnpackedBytes = 128 << 20;
/** Of messages that are not whole, over all connections. */
const maxWaitingBytes = 256 << 20;
/** A large message is taken in such parts. */
const recordsAtOnce = 5_000;
/** Senders may end their half at once and wait for confirmations. */
const halves = { allowHalfOpen: true } as const;
const signInTimeoutMs = 10_000;

export interface ForwardReceiverOptions {
  /** For events that do not say where they come from, and as the receiver's name. */
  readonly node: string;
  readonly host: string;
  readonly port: number;
  /** PEM. With `ca`, senders must show a certificate of it. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca?: string | undefined } | undefined;
  readonly sharedKey?: string | undefined;
  /** Passwords by name; only with a shared key. Absent: the key is enough. */
  readonly users?: Readonly<Record<string, string>> | undefined;
  /** Resolves when the events are safe: only then are they confirmed. After a rejection the sender sends them again. */
  readonly take: (records: readonly LogRecord[]) => Promise<void>;
  readonly logger: Logger;
}

export class ForwardReceiver {
  readonly #options: ForwardReceiverOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #waitingBytes = 0;

  constructor(options: ForwardReceiverOptions) {
    if (options.users && options.sharedKey === undefined) throw new Error('users need a sharedKey, too');
    this.#options = options;
    const accept = (socket: Socket) => void this.#serve(socket);
    const { tls } = options;
    this.#server = tls
      ? createTlsServer({ ...tls, ...halves, requestCert: tls.ca !== undefined, ...serverTls() }, accept)
      : createServer(halves, accept);
    this.#server.maxConnections = maxConnections;
  }

  /** Gives the port. @throws Error of the system */
  async listen(): Promise<number> {
    const { host, port } = this.#options;
    this.#server.listen(port, host);
    await once(this.#server, 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    const from = socket.remoteAddress ?? '';
    try {
      await this.#read(socket);
      await new Promise<void>((resolve) => socket.end(resolve));
    } catch (error) {
      const { message, code } = error as Error & { code?: string };
      if (code !== 'ECONNRESET' && code !== 'ERR_STREAM_PREMATURE_CLOSE')
        this.#options.logger.warn({ from, error: message }, 'a sender of events was cut off');
    } finally {
      socket.destroy();
      this.#sockets.delete(socket);
    }
  }

  async #read(socket: Socket): Promise<void> {
    const { sharedKey, users, node } = this.#options;
    const frames = new MsgpackFrames(maxMessageBytes);
    const connectionId = randomBytes(8).toString('hex');
    const hello = sharedKey === undefined ? undefined : writeHelo();
    let isTrusted = hello === undefined;
    if (hello) socket.write(hello.message);
    const late = setTimeout(() => !isTrusted && socket.destroy(), signInTimeoutMs);
    let messages = 0;
    let counted = 0;
    try {
      for await (const piece of socket as AsyncIterable<Buffer>) {
        for (const message of frames.push(piece)) {
          if (isTrusted) {
            const answer = await this.#take(message, `${connectionId}-${messages++}`);
            // A sender that does not read its confirmations is not read either.
            if (answer && !socket.write(answer)) await new Promise((resolve) => socket.write('', resolve));
            continue;
          }
          const pong = writePong(message, hello!, `trimast.${node}`, sharedKey!, users);
          isTrusted = pong.problem === undefined;
          if (isTrusted) socket.write(pong.message);
          else {
            await new Promise<void>((resolve) => socket.end(pong.message, resolve));
            throw new Error(pong.problem);
          }
        }
        this.#waitingBytes += frames.waitingBytes - counted;
        counted = frames.waitingBytes;
        if (this.#waitingBytes > maxWaitingBytes) throw new Error('unfinished messages take too much memory');
      }
    } finally {
      clearTimeout(late);
      this.#waitingBytes -= counted;
    }
  }

  /** Gives the confirmation that the sender wants, if any. */
  async #take(bytes: Buffer, messageId: string): Promise<Buffer | undefined> {
    const { node, take, logger } = this.#options;
    const message = await readForwardMessage(bytes, maxUnpackedBytes);
    if (!message) return undefined;
    const { tag, entries, chunk } = message;
    const events = new EntryRecords(tag, node);
    const nowNs = BigInt(Date.now()) * 1_000_000n;
    let records: LogRecord[] = [];
    let [index, skipped] = [0, 0];
    for (const entry of entries) {
      // A chunk that is sent again has the same name, so its events have the same ids.
      if (entry) records.push(events.of(entry, `${chunk ?? messageId}/${index++}`, nowNs));
      else skipped++;
      if (records.length < recordsAtOnce) continue;
      await take(records);
      records = [];
    }
    if (records.length > 0) await take(records);
    if (skipped > 0) logger.warn({ tag, skipped }, 'a sender sent entries that are no events');
    if (chunk === undefined) return undefined;
    const writer = new MsgpackWriter();
    writer.map(1);
    writer.text('ack');
    writer.text(chunk);
    return writer.take();
  }
}
