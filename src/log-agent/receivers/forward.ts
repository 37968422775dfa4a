/**
 * Receives events over Fluentd's forward protocol v1 from Fluentd, Fluent Bit, Docker's log driver or application
 * loggers. A message that requests an acknowledgment gets it once its events are stored. A connection is not read while
 * its events are being stored, which gives the sender backpressure.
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
/** The maximum total size of incomplete messages across all connections. */
const maxWaitingBytes = 256 << 20;
/** A large message is passed to `take` in batches of at most this many records. */
const recordsAtOnce = 5_000;
/** A sender may half-close right after sending and still wait for acknowledgments. */
const halves = { allowHalfOpen: true } as const;
const signInTimeoutMs = 10_000;

export interface ForwardReceiverOptions {
  /** The default node for events that name none, also used in the receiver's host name. */
  readonly node: string;
  readonly host: string;
  readonly port: number;
  /** PEM data. If `ca` is set, senders must present a certificate signed by it. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca?: string | undefined } | undefined;
  readonly sharedKey?: string | undefined;
  /** Passwords by user name; requires `sharedKey`. If absent, the key alone is enough. */
  readonly users?: Readonly<Record<string, string>> | undefined;
  /**
   * Must resolve only when the events are stored, because an acknowledgment may follow. If it rejects, the connection
   * is closed without one, so a sender that waits for acknowledgments resends them.
   */
  readonly take: (records: readonly LogRecord[]) => Promise<void>;
  readonly logger: Logger;
}

export class ForwardReceiver {
  readonly #options: ForwardReceiverOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #waitingBytes = 0;

  constructor(options: ForwardReceiverOptions) {
    if (options.users && options.sharedKey === undefined) throw new Error('"users" requires "sharedKey" to be set');
    this.#options = options;
    const accept = (socket: Socket) => void this.#serve(socket);
    const { tls } = options;
    this.#server = tls
      ? createTlsServer({ ...tls, ...halves, requestCert: tls.ca !== undefined, ...serverTls() }, accept)
      : createServer(halves, accept);
    this.#server.maxConnections = maxConnections;
  }

  /**
   * Returns the bound port.
   *
   * @throws Error if the address cannot be bound
   */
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
        this.#options.logger.warn(
          { from, error: message },
          'closed the connection of a forward protocol sender after an error',
        );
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
            // Stop reading from a sender that does not read its acknowledgments.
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
        if (this.#waitingBytes > maxWaitingBytes)
          throw new Error('the incomplete messages of all senders together exceed the memory limit');
      }
    } finally {
      clearTimeout(late);
      this.#waitingBytes -= counted;
    }
  }

  /** Stores a message's events, and returns the acknowledgment if the sender requested one. */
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
      // A resent chunk has the same ID, so its events get the same IDs.
      if (entry) records.push(events.of(entry, `${chunk ?? messageId}/${index++}`, nowNs));
      else skipped++;
      if (records.length < recordsAtOnce) continue;
      await take(records);
      records = [];
    }
    if (records.length > 0) await take(records);
    if (skipped > 0) logger.warn({ tag, skipped }, 'skipped invalid entries in a forward protocol message');
    if (chunk === undefined) return undefined;
    const writer = new MsgpackWriter();
    writer.map(1);
    writer.text('ack');
    writer.text(chunk);
    return writer.take();
  }
}
