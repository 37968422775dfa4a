/**
 * Writes each batch as an object, or as several if the server refuses it as too large. The name is derived from the
 * batch, so a resent batch overwrites its own object:
 *
 *     PREFIX/2026/12/23/04/worker-1-042640-3f9a0c5d8b1c7f11.ndjson.gz
 *
 * The name consists of the date and hour, the node, the time of the first event, and a hash.
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { sleep } from '../../../lib/async/sleep.ts';
import { bodyOf, OutgoingClient } from '../../../lib/outgoing/index.ts';
import { encodePath, sha256Hex, signRequest } from '../../../lib/s3/sign.ts';
import type { LogRecord } from '../../record.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { JsonEvents } from '../event/json-events.ts';
import { userAgent } from '../http/config.ts';
import { excerptOf } from '../http/http-sender.ts';
import { retryAfterMs } from '../http/retry-after.ts';
import { type LogOutput, OutputError } from '../output.ts';
import { sendInParts, TooLargeError } from '../send-in-parts.ts';
import { unreachable } from '../unreachable.ts';
import { defaultRegion, type S3Config } from './config.ts';

const compress = promisify(gzip);
/**
 * A batch below this uncompressed size waits for a pause after the previous upload. That lets later batches grow and
 * saves requests.
 */
const largeBytes = 512 * 1024;
const defaultPauseMs = 10_000;
const maxAnswerBytes = 1 << 20;

export class S3Output implements LogOutput {
  readonly #config: S3Config;
  readonly #region: string;
  readonly #endpoint: string;
  readonly #node: string;
  readonly #client: OutgoingClient;
  readonly #events = new JsonEvents();
  readonly #pauseMs: number;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(config: S3Config, { node, reach }: OutputContext, pauseMs = defaultPauseMs) {
    this.#pauseMs = pauseMs;
    this.#config = config;
    this.#region = config.region ?? defaultRegion;
    this.#endpoint = (config.endpoint ?? `https://s3.${this.#region}.amazonaws.com`).replace(/\/+$/, '');
    this.#node = node;
    this.#client = new OutgoingClient({ ...trustOf(config.tls), ...reach });
  }

  async send(records: readonly LogRecord[], batchId: string, signal: AbortSignal): Promise<void> {
    if (records.length === 0) return;
    await sendInParts(records, (part) => this.#store(part, batchId, part === records, signal));
  }

  async #store(records: readonly LogRecord[], batchId: string, isWhole: boolean, signal: AbortSignal): Promise<void> {
    const key = objectName(this.#config.prefix ?? 'logs', this.#node, records[0]!, batchId);
    const receiver = `s3 ${this.#endpoint}/${this.#config.bucket}`;
    try {
      const lines = this.#events.lines(records);
      const waitMs = this.#lastMs + this.#pauseMs - performance.now();
      if (isWhole && lines.length < largeBytes && waitMs > 0) {
        await sleep(waitMs, { signal });
        signal.throwIfAborted();
      }
      const answer = await this.#put(key, await compress(lines), signal);
      const reply = excerptOf(await bodyOf(answer, maxAnswerBytes));
      // Require an empty body, as PutObject sends. A 200 response with a body comes from another server, such as a
      // proxy.
      if (answer.statusCode === 200 && reply === '') {
        this.#lastMs = performance.now();
        return;
      }
      const message = `${receiver} responded with status ${answer.statusCode}`;
      if (answer.statusCode === 413) throw new TooLargeError(message, reply);
      // No other error is caused by the events, so the batch is retried.
      const pauseMs = retryAfterMs(answer.headers['retry-after'], Date.now());
      throw new OutputError(message, {
        isTemporary: true,
        reply,
        ...(pauseMs !== undefined && { retryAfterMs: pauseMs }),
      });
    } catch (error) {
      throw unreachable(receiver, error);
    }
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  #put(key: string, body: Buffer, signal: AbortSignal): ReturnType<OutgoingClient['send']> {
    const path = `/${this.#config.bucket}/${key}`;
    const url = new URL(`${this.#endpoint}${encodePath(path)}`);
    const signable = {
      method: 'PUT',
      host: url.host,
      path: decodeURIComponent(url.pathname),
      query: {},
      headers: { 'content-type': 'application/gzip', 'content-md5': createHash('md5').update(body).digest('base64') },
      bodySha256: sha256Hex(body),
    };
    const headers = { ...signRequest(signable, this.#config, this.#region, new Date()), 'user-agent': userAgent };
    return this.#client.send({ method: 'PUT', url, headers, body, signal });
  }
}

function objectName(prefix: string, node: string, first: LogRecord, batchId: string): string {
  // `toJSON` gives null for a time that is out of range.
  const time = new Date(Number(first.timeNs / 1_000_000n)).toJSON() ?? new Date(0).toISOString();
  const hour = time.slice(0, 13).replace(/[-T]/g, '/');
  const hash = createHash('sha256').update(`${batchId}\n${first.id}`).digest('hex').slice(0, 16);
  const name = `${hour}/${node}-${time.slice(11, 19).replaceAll(':', '')}-${hash}.ndjson.gz`;
  return prefix === '' ? name : `${prefix.replace(/\/+$/, '')}/${name}`;
}
