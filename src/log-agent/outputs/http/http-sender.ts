/** Posts batches to a receiver that is reached by HTTP, and says of its refusals whether they are about the batch. */
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { bodyOf, OutgoingClient } from '../../../lib/outgoing/index.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { OutputError } from '../output.ts';
import { TooLargeError } from '../send-in-parts.ts';
import { unreachable } from '../unreachable.ts';
import { type HttpConfig, headersOf } from './config.ts';
import { retryAfterMs } from './retry-after.ts';

const maxAnswerBytes = 64 << 20;
const toldCharacters = 300;
/** Until somebody has put a name, a right or a path in order. */
const misconfiguredPauseMs = 30_000;
const compress = promisify(gzip);
const level = 1;

export interface HttpAnswer {
  readonly status: number;
  readonly body: Buffer;
  readonly retryAfterMs: number | undefined;
}

/** A web page with status 200 comes from a login form or a default site, not from a log receiver. */
export function isSuccess({ status, body }: HttpAnswer): boolean {
  return status >= 200 && status < 300 && !/^\s*<[!?a-z]/i.test(body.toString('utf8', 0, toldCharacters));
}

export class HttpSender {
  /** For messages: protocol and URL. */
  readonly receiver: string;
  readonly #url: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #client: OutgoingClient;

  constructor(protocol: string, config: HttpConfig, url: URL, { reach }: OutputContext) {
    this.#url = url;
    this.receiver = `${protocol} ${this.#url.origin}`;
    this.#headers = headersOf(config);
    this.#client = new OutgoingClient({ ...trustOf(config.tls), ...reach });
  }

  /** Any answer to a body that is sent with gzip. @throws OutputError if there is none */
  async post(body: Uint8Array, contentType: string, signal: AbortSignal): Promise<HttpAnswer> {
    try {
      const headers = { 'content-type': contentType, 'content-encoding': 'gzip', ...this.#headers };
      const sent = { method: 'POST', url: this.#url, headers, body: await compress(body, { level }), signal };
      const answer = await this.#client.send(sent);
      return {
        status: answer.statusCode ?? 0,
        body: await bodyOf(answer, maxAnswerBytes),
        retryAfterMs: retryAfterMs(answer.headers['retry-after'], Date.now()),
      };
    } catch (error) {
      throw unreachable(this.receiver, error);
    }
  }

  /**
   * The error for an answer that is no success. The batch is kept unless `isAboutEvents`: a status alone proves nothing,
   * because a proxy may have sent it.
   */
  refusal({ status, body, retryAfterMs: asked }: HttpAnswer, isAboutEvents = false): OutputError {
    const said = body.toString('utf8', 0, toldCharacters).replace(/\s+/g, ' ').trim();
    const message = `${this.receiver} answered ${status}${said === '' ? '' : `: ${said}`}`;
    // The OpenTelemetry collector says it with 400, in the words of Go's library.
    if (status === 413 || (status === 400 && said.includes('request body too large')))
      return new TooLargeError(message);
    const isMisconfigured = [401, 403, 404, 405, 407].includes(status) || (status >= 300 && status < 400);
    const pauseMs = asked ?? (isMisconfigured ? misconfiguredPauseMs : undefined);
    return new OutputError(message, {
      isTemporary: !isAboutEvents,
      ...(pauseMs !== undefined && { retryAfterMs: pauseMs }),
    });
  }

  close(): void {
    this.#client.close();
  }
}
