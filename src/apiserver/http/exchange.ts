/**
 * Wraps one request and its response, over either HTTP/2 or HTTP/1.1. It writes with backpressure and sends errors as a
 * Status.
 */

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import { constants, createGzip, gzip, type ZlibOptions } from 'node:zlib';
import { encodeAs } from '../../api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../../api/codec/protobuf/messages.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import type { ApiError, Status } from '../../api/status.ts';
import type { KubernetesObject } from '../../api/types.ts';
import type { AuditTrail } from '../audit/index.ts';
import { GroupNotServedError } from '../errors.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import type { RequestContext } from '../types.ts';
import { soon } from './fan-out.ts';
import { acceptsGzip, prefersProtobuf } from './negotiate.ts';
import { Warnings } from './warnings.ts';
import { WatchGzip } from './watch-gzip.ts';

/** `send` compresses a body of at least this size if the client accepts gzip, as Kubernetes does. */
const gzipThresholdBytes = 128 * 1024;

/** Lets the next chunk be encoded while a worker thread compresses the previous one. */
const compressedAheadBytes = 256 * 1024;

/** A client is disconnected if its streamed response cannot drain for this long. */
const stalledClientMs = 60_000;

const compress = promisify(gzip);

/**
 * The abort reason that all exchanges share. Creating an error with a stack trace for each request would dominate the
 * cost of ending the request.
 */
const over = new DOMException('the response has ended or the client has disconnected', 'AbortError');

type Headers = Record<string, string | string[]>;

/** Once this many events are queued, they are sent regardless of the allowed delay. */
const manyEvents = 1_000;

/** Queued watch events, which are encoded only when they can be sent. */
export interface LiveChunks {
  /** True if no more events will be queued. */
  readonly finished: boolean;
  /** The number of queued events. */
  readonly waiting: number;
  /** Encodes and removes all queued events. */
  take(): Buffer | undefined;
  /** `wake` is called whenever events are queued, and when the watch ends. */
  onReady(wake: () => void): void;
}

export class Exchange {
  readonly request: HttpRequest;
  readonly url: URL;
  /** The request context. It is replaced if the request is audited or the caller impersonates another user. */
  context: RequestContext;
  /** The audit trail, if this request is audited. */
  audit: AuditTrail | undefined;
  /** Is aborted when the response has ended or the client has disconnected. */
  readonly signal: AbortSignal;
  readonly #response: ServerResponse;
  readonly #warnings = new Warnings();

  constructor(request: HttpRequest, response: HttpResponse, url: URL, user: RequestContext['user']) {
    this.request = request;
    this.url = url;
    // Only the methods that HTTP/1.1 and HTTP/2 responses share are used.
    this.#response = response as ServerResponse;
    const gone = new AbortController();
    this.#response.once('close', () => gone.abort(over));
    this.signal = gone.signal;
    this.context = { user, signal: gone.signal, warn: (message) => this.#warnings.add(message), elsewhere: { ms: 0 } };
  }

  get response(): HttpResponse {
    return this.#response;
  }

  get query(): URLSearchParams {
    return this.url.searchParams;
  }

  header(name: string): string | undefined {
    const value = this.request.headers[name];
    return Array.isArray(value) ? value.join(',') : value;
  }

  #head(status: number, contentType: string, headers: Headers): void {
    const warnings = this.#warnings.headers();
    if (warnings.length > 0) this.#response.setHeader('warning', warnings);
    this.#response.setHeader('cache-control', 'no-cache, private');
    this.#response.setHeader('content-type', contentType);
    this.#response.writeHead(status, headers);
  }

  /** Sends a complete response. */
  async send(status: number, contentType: string, body: Buffer, headers: Headers = {}): Promise<void> {
    this.audit?.responseBody(status, { bytes: body, contentType });
    let bytes = body;
    const out: Headers = { ...headers };
    if (body.length >= gzipThresholdBytes && acceptsGzip(this.header('accept-encoding'))) {
      bytes = await compress(body, { level: constants.Z_BEST_SPEED });
      out['content-encoding'] = 'gzip';
      out.vary = 'accept-encoding';
    }
    if (this.signal.aborted) return;
    this.#head(status, contentType, { ...out, 'content-length': String(bytes.length) });
    this.#response.end(bytes);
  }

  sendJson(status: number, value: object, headers?: Headers): Promise<void> {
    return this.send(status, 'application/json', Buffer.from(JSON.stringify(value)), headers);
  }

  /**
   * Sends a small API object, such as a Status, Scale or review. It is sent as protobuf if the client prefers that and
   * the kind has a protobuf form, otherwise as JSON.
   */
  sendValue(status: number, value: object, headers?: Headers): Promise<void> {
    const bytes = prefersProtobuf(this.header('accept')) ? protobufOf(value as KubernetesObject) : undefined;
    if (!bytes) return this.sendJson(status, value, headers);
    return this.send(status, 'application/vnd.kubernetes.protobuf', bytes, headers);
  }

  /** Streams a response with backpressure. It is compressed if `large` is true and the client accepts gzip. */
  async stream(contentType: string, chunks: Iterable<Buffer> | AsyncIterable<Buffer>, large: boolean): Promise<void> {
    const zip =
      large && acceptsGzip(this.header('accept-encoding'))
        ? createGzip({ level: constants.Z_BEST_SPEED, highWaterMark: compressedAheadBytes } as ZlibOptions)
        : undefined;
    this.#head(200, contentType, zip ? { 'content-encoding': 'gzip', vary: 'accept-encoding' } : {});
    if (!zip) {
      this.audit?.started(200);
      // Flushes the headers, so that the client knows immediately that its watch is established.
      this.#response.flushHeaders?.();
      for await (const chunk of chunks) if (!(await this.#write(chunk))) return;
    } else {
      const copied = this.#copy(zip);
      for await (const chunk of chunks) {
        if (this.signal.aborted) break;
        if (!zip.write(chunk)) await Promise.race([once(zip, 'drain'), copied]);
      }
      zip.end();
      if (!(await copied)) return;
    }
    this.#response.end();
  }

  /**
   * Streams a watch: first the initial events, then live events after at most `delayMs`. The initial events are
   * compressed if `large` is true and the client accepts gzip. All queued events are sent in one write.
   */
  async streamLive(
    contentType: string,
    initial: AsyncIterable<Buffer>,
    live: LiveChunks,
    delayMs = 0,
    large = false,
  ): Promise<void> {
    const zip = large && acceptsGzip(this.header('accept-encoding')) ? new WatchGzip() : undefined;
    this.#head(200, contentType, zip ? { 'content-encoding': 'gzip', vary: 'accept-encoding' } : {});
    this.audit?.started(200);
    // Flushes the headers, so that the client knows immediately that its watch is established.
    this.#response.flushHeaders?.();
    if (zip) this.#response.write(WatchGzip.header);
    for await (const chunk of initial) if (!(await this.#write(zip ? await zip.compress(chunk) : chunk))) return;
    if (!(await this.#follow(live, delayMs, zip))) return;
    if (zip) this.#response.write(zip.trailer());
    this.#response.end();
  }

  /** Resolves to true when the events have ended, or to false if the client disconnected or stalled. */
  #follow(live: LiveChunks, delayMs: number, zip: WatchGzip | undefined): Promise<boolean> {
    return new Promise((resolve, reject) => {
      let scheduled = false;
      let blocked = false;
      const send = (): void => {
        scheduled = false;
        if (this.signal.aborted) resolve(false);
        if (blocked || this.signal.aborted) return;
        blocked = !this.#writeWaiting(live, zip);
        if (blocked) this.#drained().then(goOn, reject);
        else if (live.finished) resolve(true);
      };
      const sendOrFail = (): void => {
        try {
          send();
        } catch (error) {
          reject(error);
        }
      };
      const goOn = (drained: boolean): void => {
        blocked = false;
        if (drained) sendOrFail();
        else resolve(false);
      };
      let delay: NodeJS.Timeout | undefined;
      const sendSoon = (): void => {
        clearTimeout(delay);
        delay = undefined;
        soon(sendOrFail);
      };
      live.onReady(() => {
        const waits = delayMs > 0 && !live.finished && live.waiting < manyEvents;
        if (scheduled && (waits || !delay)) return;
        scheduled = true;
        if (waits) delay = setTimeout(sendSoon, delayMs);
        else sendSoon();
      });
    });
  }

  /** Returns false if the response must drain before the next write. */
  #writeWaiting(live: LiveChunks, zip: WatchGzip | undefined): boolean {
    const chunk = live.take();
    return chunk === undefined || this.#response.write(zip ? zip.store(chunk) : chunk);
  }

  async #copy(from: AsyncIterable<Buffer>): Promise<boolean> {
    for await (const chunk of from) if (!(await this.#write(chunk))) return false;
    return true;
  }

  /** Returns false if the client disconnected or stalled. */
  async #write(chunk: Buffer): Promise<boolean> {
    if (this.signal.aborted) return false;
    return this.#response.write(chunk) || this.#drained();
  }

  async #drained(): Promise<boolean> {
    if (this.signal.aborted) return false;
    const drained = await new Promise<boolean>((resolve) => {
      const settle = (value: boolean) => {
        clearTimeout(timer);
        this.#response.off('drain', onDrain);
        this.#response.off('close', onClose);
        resolve(value);
      };
      const onDrain = () => settle(true);
      const onClose = () => settle(false);
      const timer = setTimeout(onClose, stalledClientMs);
      this.#response.once('drain', onDrain);
      this.#response.once('close', onClose);
    });
    if (!drained) this.#response.destroy();
    return drained;
  }

  /**
   * Responds with the error's Status, or with a plain-text 404 for an API group version that is not served. If the
   * headers are already sent, aborts the response instead.
   */
  async fail(error: ApiError): Promise<void> {
    if (this.#response.headersSent) {
      this.#response.destroy();
      return;
    }
    if (error instanceof GroupNotServedError) {
      await this.send(error.code, 'text/plain; charset=utf-8', Buffer.from('404 page not found\n'));
      return;
    }
    const { retryAfterSeconds } = error.details ?? {};
    const status: Status = error.toStatus();
    const headers = retryAfterSeconds === undefined ? undefined : { 'retry-after': String(retryAfterSeconds) };
    await this.sendValue(error.code, status, headers);
  }

  get finished(): boolean {
    return this.#response.writableEnded || this.signal.aborted;
  }
}

/** Returns undefined if the kind has no protobuf form. */
function protobufOf(value: KubernetesObject): Buffer | undefined {
  const schemas = builtInSchemas();
  const definition = schemas.definitionOfKind(value.apiVersion ?? '', value.kind ?? '');
  return definition !== undefined && hasProtobufForm(definition) ? encodeAs(definition, value) : undefined;
}
