/** Posts batches to an HTTP receiver, and classifies its errors as caused by the batch or temporary. */
import { promisify } from 'node:util';
import { gunzipSync, gzip } from 'node:zlib';
import { bodyOf, OutgoingClient } from '../../../lib/outgoing/index.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { OutputError } from '../output.ts';
import { InvalidEventsError, TooLargeError } from '../send-in-parts.ts';
import { unreachable } from '../unreachable.ts';
import { type HttpConfig, headersOf, userAgent } from './config.ts';
import { retryAfterMs } from './retry-after.ts';

const maxAnswerBytes = 64 << 20;
const maxExcerptBytes = 300;
/**
 * The retry delay after errors that suggest wrong credentials, permissions or a wrong URL, unless the response has
 * `Retry-After`.
 */
const misconfiguredPauseMs = 30_000;
const compress = promisify(gzip);
const level = 1;

export interface HttpAnswer {
  readonly status: number;
  readonly body: Buffer;
  /** The Content-Type header in lower case; absent if the response has none. */
  readonly contentType?: string | undefined;
  readonly retryAfterMs: number | undefined;
}

/** Whether the status is one that log receivers use for success. The caller must still check the body. */
export function isSuccess({ status }: HttpAnswer): boolean {
  return status === 200 || status === 201 || status === 202 || status === 204;
}

/** The start of a reply's body, on one line. */
export function excerptOf(body: Buffer): string {
  return body.toString('utf8', 0, maxExcerptBytes).replace(/\s+/g, ' ').trim();
}

export class HttpSender {
  /** The output's type and the URL's origin, such as `loki https://logs.example`, for error messages. */
  readonly receiver: string;
  readonly #url: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #client: OutgoingClient;

  constructor(protocol: string, config: HttpConfig, url: URL, { reach }: OutputContext) {
    this.#url = url;
    this.receiver = `${protocol} ${this.#url.origin}`;
    this.#headers = { 'user-agent': userAgent, ...headersOf(config) };
    this.#client = new OutgoingClient({ ...trustOf(config.tls), ...reach });
  }

  /**
   * Posts the body with gzip, and returns the response whatever its status.
   *
   * @throws OutputError if there is no response, or its body cannot be read
   */
  async post(body: Uint8Array, contentType: string, signal: AbortSignal): Promise<HttpAnswer> {
    try {
      const headers = { 'content-type': contentType, 'content-encoding': 'gzip', ...this.#headers };
      const sent = { method: 'POST', url: this.#url, headers, body: await compress(body, { level }), signal };
      const answer = await this.#client.send(sent);
      const raw = await bodyOf(answer, maxAnswerBytes);
      const isCompressed = answer.headers['content-encoding'] === 'gzip' && raw.length > 0;
      return {
        status: answer.statusCode ?? 0,
        body: isCompressed ? gunzipSync(raw, { maxOutputLength: maxAnswerBytes }) : raw,
        contentType: answer.headers['content-type']?.toLowerCase(),
        retryAfterMs: retryAfterMs(answer.headers['retry-after'], Date.now()),
      };
    } catch (error) {
      throw unreachable(this.receiver, error);
    }
  }

  /**
   * Returns the error for an unsuccessful response. The batch is kept for a retry unless it is too large or
   * `isAboutEvents` is set. A status alone does not prove that the events are invalid, because a proxy may have sent
   * it.
   */
  refusal(answer: HttpAnswer, isAboutEvents: boolean | ((status: number) => boolean) = false): OutputError {
    const { status, body, retryAfterMs: asked } = answer;
    const reply = excerptOf(body);
    const message = `${this.receiver} responded with status ${status}${isSuccess(answer) ? ' and an unexpected body' : ''}`;
    // The OpenTelemetry collector reports an oversized body as 400, with Go's error text.
    if (status === 413 || (status === 400 && reply.includes('request body too large')))
      return new TooLargeError(message, reply);
    // Released callers pass a function of the status. A status alone is no reason to drop events.
    if (isAboutEvents === true) return new InvalidEventsError(message, reply);
    const isMisconfigured = [401, 403, 404, 405, 407].includes(status) || (status >= 300 && status < 400);
    const pauseMs = asked ?? (isMisconfigured ? misconfiguredPauseMs : undefined);
    return new OutputError(message, {
      isTemporary: true,
      reply,
      ...(pauseMs !== undefined && { retryAfterMs: pauseMs }),
    });
  }

  close(): void {
    this.#client.close();
  }
}
