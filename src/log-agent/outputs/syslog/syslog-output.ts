/**
 * Sends events to a syslog server. Syslog has no acknowledgments: a batch counts as sent when the kernel has accepted
 * it. When a TCP or TLS connection breaks or the server closes it, data that may have been in transit is sent again on
 * the next connection.
 */
import { createSocket, type Socket, type SocketType } from 'node:dgram';
import { isIPv6 } from 'node:net';
import type { Duplex } from 'node:stream';
import { connectStream, splitHostPort } from '../../../lib/outgoing/index.ts';
import type { LogRecord } from '../../record.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { encodeSafely } from '../event/encode-safely.ts';
import type { LogOutput } from '../output.ts';
import { unreachable } from '../unreachable.ts';
import { defaultMaxMessageBytes, type SyslogConfig } from './config.ts';
import { MessageEncoder } from './encode-message.ts';
import { type Chunk, ResendWindow } from './resend-window.ts';

const userFacility = 1;
/** The maximum message size over UDP, which leaves space for the datagram's headers. */
const datagramBytes = 65_000;
/** The delays before possibly lost data is resent if no new batch arrives. */
const resendPauseMs = { first: 1_000, later: 10_000 };
const resendTimeoutMs = 30_000;

interface Connection {
  readonly stream: Duplex;
  readonly window: ResendWindow;
  ended?: { readonly atMs: number; readonly isOrderly: boolean };
}

export class SyslogOutput implements LogOutput {
  readonly #config: SyslogConfig;
  readonly #context: OutputContext;
  readonly #encoder: MessageEncoder;
  readonly #closing = new AbortController();
  #connection: Connection | undefined;
  #inDoubt: Chunk[] = [];
  #resendTimer: NodeJS.Timeout | undefined;
  readonly #datagrams = new Map<SocketType, Socket>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(config: SyslogConfig, context: OutputContext) {
    this.#config = config;
    this.#context = context;
    this.#encoder = new MessageEncoder(config.facility ?? userFacility);
  }

  /** Batches are sent one at a time. */
  send(records: readonly LogRecord[], _batchId: string, signal: AbortSignal): Promise<void> {
    const sent = this.#last.then(async () => {
      try {
        signal.throwIfAborted();
        if (this.#config.transport === 'udp') await this.#sendDatagrams(records);
        else await this.#write(records, signal);
      } catch (error) {
        throw unreachable(`syslog ${this.#config.server}`, error);
      }
    });
    this.#last = sent.catch(() => undefined);
    return sent;
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the output was closed'));
    clearTimeout(this.#resendTimer);
    this.#connection?.stream.destroy();
    await this.#last;
    for (const socket of this.#datagrams.values()) socket.close();
    this.#datagrams.clear();
  }

  #messagesOf(record: LogRecord): string[] {
    const { transport, maxMessageBytes = defaultMaxMessageBytes } = this.#config;
    const maxBytes = transport === 'udp' ? Math.min(maxMessageBytes, datagramBytes) : maxMessageBytes;
    return encodeSafely([record], ([one]) => this.#encoder.encodeWithin(one!, maxBytes));
  }

  /** Writes each message with a length prefix (RFC 6587, 3.4.1; RFC 5425, 4.3). */
  async #write(records: readonly LogRecord[], signal: AbortSignal): Promise<void> {
    let all = '';
    for (const record of records) {
      for (const message of this.#messagesOf(record)) all += `${Buffer.byteLength(message)} ${message}`;
    }
    const { stream, window } = await this.#connect(signal);
    // New messages go first, in case an old one made the server hang up.
    const chunks = [...(all === '' ? [] : [{ frames: Buffer.from(all), resends: 0 }]), ...this.#inDoubt];
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const abort = () => stream.destroy(signal.reason);
    signal.addEventListener('abort', abort, { once: true });
    stream.write(Buffer.concat(chunks.map(({ frames }) => frames)), (error) => (error ? reject(error) : resolve()));
    await promise.finally(() => signal.removeEventListener('abort', abort));
    this.#inDoubt = [];
    for (const chunk of chunks) window.add(chunk, performance.now());
  }

  /** Returns the open connection, if any. If it has ended, queues its possibly lost data for the next one. */
  #current(): Connection | undefined {
    if (!this.#connection?.stream.destroyed) return this.#connection;
    const { window, ended = { atMs: performance.now(), isOrderly: false } } = this.#connection;
    this.#inDoubt = this.#inDoubt.concat(window.inDoubt(ended.atMs, ended.isOrderly));
    this.#connection = undefined;
    return undefined;
  }

  #resendAfter(pauseMs: number): void {
    clearTimeout(this.#resendTimer);
    if (this.#closing.signal.aborted) return;
    const resend = async () => {
      this.#current();
      if (this.#inDoubt.length > 0) await this.#write([], AbortSignal.timeout(resendTimeoutMs));
    };
    this.#resendTimer = setTimeout(() => {
      this.#last = this.#last.then(resend).catch(() => this.#resendAfter(resendPauseMs.later));
    }, pauseMs).unref();
  }

  async #connect(signal: AbortSignal): Promise<Connection> {
    const current = this.#current();
    if (current) return current;
    const { server, transport, tls } = this.#config;
    const to = {
      ...this.#context.reach,
      ...splitHostPort(server),
      tls: transport === 'tls' ? trustOf(tls) : undefined,
    };
    const stream = await connectStream(to, AbortSignal.any([signal, this.#closing.signal]));
    const connection: Connection = { stream, window: new ResendWindow() };
    const end = (isOrderly: boolean) => {
      connection.ended ??= { atMs: performance.now(), isOrderly };
      stream.destroy();
      this.#resendAfter(resendPauseMs.first);
    };
    // Syslog servers send no data, so read only to detect the end of the connection.
    stream.on('error', () => end(false));
    stream.on('end', () => end(true));
    stream.resume();
    this.#connection = connection;
    return connection;
  }

  async #sendDatagrams(records: readonly LogRecord[]): Promise<void> {
    const named = splitHostPort(this.#config.server);
    const { lookup, forbidden, route } = this.#context.reach ?? {};
    const { addresses, port } = (await route?.({ ...named, protocol: 'udp' })) ?? { ...named, addresses: [named.host] };
    // Prefer IPv4, on which servers most often listen, because a lost datagram cannot be detected.
    const host = addresses.find((address) => !isIPv6(address)) ?? addresses[0]!;
    const type = isIPv6(host) ? 'udp6' : 'udp4';
    const socket =
      this.#datagrams.get(type) ??
      createSocket({
        type,
        ...(lookup && { lookup: lookup as never }),
        ...(forbidden && { sendBlockList: forbidden }),
      });
    this.#datagrams.set(type, socket);
    for (const [place, record] of records.entries()) {
      for (const text of this.#messagesOf(record)) {
        const message = Buffer.from(text).subarray(0, datagramBytes);
        const error = await new Promise<Error | null>((resolve) => socket.send(message, port, host, resolve));
        if (!error) continue;
        const again = Array.from({ length: records.length - place }, (_, index) => place + index);
        throw unreachable(`syslog ${this.#config.server}`, error, again);
      }
    }
  }
}
