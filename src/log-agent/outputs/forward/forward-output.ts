/**
 * Sends batches to one of several forward protocol receivers. Each agent starts with a random receiver, which spreads
 * the load, and keeps it until it fails.
 */
import { splitHostPort } from '../../../lib/outgoing/index.ts';
import type { LogRecord, LogSource } from '../../record.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { SourceTemplate } from '../event/template.ts';
import { type LogOutput, OutputError } from '../output.ts';
import { Patience } from '../patience.ts';
import { unreachable } from '../unreachable.ts';
import { type Chunk, makeChunks } from './chunks.ts';
import { type ForwardConfig, forwardDefaults } from './config.ts';
import { EventEncoder } from './encode-events.ts';
import { ForwardConnection, NothingConfirmed, SignInRefused } from './forward-connection.ts';

/**
 * The default tag template. Received events that are not from a pod keep their sender's tag, because Fluentd routes by
 * it.
 */
class DefaultTag extends SourceTemplate {
  constructor() {
    super(forwardDefaults.tag);
  }

  override of(source: LogSource): string {
    return source.kind === 'forward' && source.tag ? source.tag : super.of(source);
  }
}

export class ForwardOutput implements LogOutput {
  readonly #config: ForwardConfig;
  readonly #context: OutputContext;
  readonly #encoder = new EventEncoder();
  readonly #tag: SourceTemplate;
  readonly #closing = new AbortController();
  readonly #patience: Patience;
  #server: number;
  #connection: ForwardConnection | undefined;
  #opening: Promise<ForwardConnection> | undefined;

  constructor(config: ForwardConfig, context: OutputContext) {
    this.#config = config;
    this.#context = context;
    this.#patience = new Patience(config.acknowledgeTimeoutMs ?? forwardDefaults.acknowledgeTimeoutMs);
    this.#tag = config.tag === undefined ? new DefaultTag() : new SourceTemplate(config.tag);
    this.#server = Math.floor(Math.random() * config.servers.length);
  }

  async send(records: readonly LogRecord[], batchId: string, signal: AbortSignal): Promise<void> {
    const { compression = 'gzip', acknowledge = true, servers } = this.#config;
    const options = { tag: this.#tag, isCompressed: compression === 'gzip', isAcknowledged: acknowledge };
    let left = await makeChunks(records, batchId, this.#encoder, options);
    // Allow one extra attempt, because a reused connection may have just closed although its receiver is healthy.
    for (let attempt = 0; ; attempt++) {
      const name = servers[this.#server]!;
      try {
        const connection = await untilAborted(this.#connect(name), signal);
        const failed = await this.#sendChunks(connection, left, signal);
        left = failed.chunks;
        if (left.length === 0) {
          this.#patience.wasInTime();
          return;
        }
        throw failed.error;
      } catch (error) {
        const again = left.flatMap(({ places }) => places);
        if (signal.aborted || this.#closing.signal.aborted || attempt >= servers.length) {
          if (error instanceof NothingConfirmed) this.#patience.wasLate();
          if (error instanceof SignInRefused)
            throw new OutputError(`forward ${name}: ${error.message}`, {
              isTemporary: true,
              again,
              reply: String(error.cause),
            });
          throw unreachable(`forward ${name}`, error, again);
        }
        // A concurrent send may already have advanced to the next server.
        if (servers[this.#server] === name) this.#server = (this.#server + 1) % servers.length;
      }
    }
  }

  async close(): Promise<void> {
    const reason = new Error('the output was closed');
    this.#closing.abort(reason);
    this.#connection?.close(reason);
  }

  /** Sends the chunks concurrently, and returns those that failed, with the first one's error. */
  async #sendChunks(
    connection: ForwardConnection,
    chunks: readonly Chunk[],
    signal: AbortSignal,
  ): Promise<{ readonly chunks: Chunk[]; readonly error: unknown }> {
    const { acknowledge = true } = this.#config;
    const sent = chunks.map((chunk) => {
      const over = acknowledge ? connection.send(chunk, this.#patience.ms) : connection.write(chunk);
      return untilAborted(over, signal);
    });
    const results = await Promise.allSettled(sent);
    const error = results.find((result) => result.status === 'rejected')?.reason;
    return { chunks: chunks.filter((_, index) => results[index]!.status === 'rejected'), error };
  }

  #connect(name: string): Promise<ForwardConnection> {
    if (this.#connection?.isOpen) return Promise.resolve(this.#connection);
    this.#opening ??= this.#open(name).finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #open(name: string): Promise<ForwardConnection> {
    const { sharedKey, username, password, tls } = this.#config;
    const { node, reach } = this.#context;
    const to = { ...splitHostPort(name), ...reach, tls: tls && trustOf(tls) };
    const credentials = sharedKey === undefined ? undefined : { sharedKey, username, password };
    const { signal } = this.#closing;
    this.#connection = await ForwardConnection.open(to, { hostname: node, credentials }, signal);
    if (signal.aborted) this.#connection.close(signal.reason);
    return this.#connection;
  }
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = () => reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  return Promise.race([promise, aborted]).finally(() => signal.removeEventListener('abort', abort));
}
