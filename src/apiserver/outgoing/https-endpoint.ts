/**
 * A client for an external HTTPS service that the API server calls: its URL, the CA that verifies it, and the
 * credentials to present.
 */
import { readFileSync } from 'node:fs';
import { bodyOf, OutgoingClient, retrying } from '../../lib/outgoing/index.ts';

export interface EndpointConfig {
  /** `https://…`. */
  readonly url: string;
  /** Defaults to the system's CAs. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** A file whose content is sent as a bearer token. */
  readonly tokenFile?: string | undefined;
}

const maxAnswerBytes = 4 * 1024 * 1024;
/** The same retry policy as Kubernetes uses for its webhooks. */
const reviewPolicy = { attempts: 5, firstPauseMs: 500, factor: 1.5 } as const;
const passingStatuses: readonly number[] = [429, 500, 504];

export class EndpointError extends Error {
  override readonly name = 'EndpointError';
  /** Whether the failure is a connection reset or a 429, 500 or 504 response, which `review` retries. */
  readonly isPassing: boolean;

  constructor(message?: string, options?: ErrorOptions & { isPassing?: boolean }) {
    super(message, options);
    this.isPassing = options?.isPassing ?? false;
  }
}

export class HttpsEndpoint {
  readonly #url: URL;
  readonly #client: OutgoingClient;
  readonly #tokenFile: string | undefined;

  /**
   * Reads the certificate files. The token file is read on each call, because it may change.
   *
   * @throws Error
   */
  constructor({ url, caFile, certFile, keyFile, tokenFile }: EndpointConfig) {
    this.#url = new URL(url);
    if (this.#url.protocol !== 'https:')
      throw new EndpointError(`"${url}" is not an https URL, and unencrypted connections are not allowed`);
    this.#tokenFile = tokenFile;
    this.#client = new OutgoingClient({
      ...(caFile && { ca: readFileSync(caFile) }),
      ...(certFile && keyFile && { identity: { cert: readFileSync(certFile), key: readFileSync(keyFile) } }),
    });
  }

  /**
   * `url` defaults to the configured one.
   *
   * @throws EndpointError unless the response is a 2xx with a JSON or empty body
   */
  call(method: 'GET' | 'POST', body: object | undefined, timeoutMs: number, url: URL = this.#url): Promise<unknown> {
    return this.#call(method, body, AbortSignal.timeout(timeoutMs), url);
  }

  /**
   * Posts a review object, such as a TokenReview. Reviews have no side effects, so transient failures are retried.
   *
   * @throws EndpointError
   */
  review(body: object, timeoutMs: number): Promise<unknown> {
    const signal = AbortSignal.timeout(timeoutMs);
    const isPassing = (error: unknown) => error instanceof EndpointError && error.isPassing;
    return retrying({ ...reviewPolicy, isPassing, signal }, () => this.#call('POST', body, signal, this.#url));
  }

  async #call(method: 'GET' | 'POST', body: object | undefined, signal: AbortSignal, url: URL): Promise<unknown> {
    const headers: Record<string, string> = { accept: 'application/json' };
    if (body) headers['content-type'] = 'application/json';
    if (this.#tokenFile) headers.authorization = `Bearer ${readFileSync(this.#tokenFile, 'utf8').trim()}`;
    const bytes = body && Buffer.from(JSON.stringify(body));
    let status: number;
    let text: string;
    try {
      const answer = await this.#client.send({ method, url, headers, body: bytes, signal });
      status = answer.statusCode ?? 0;
      text = (await bodyOf(answer, maxAnswerBytes)).toString();
    } catch (error) {
      const cause = error as NodeJS.ErrnoException;
      const isPassing = cause.code === 'ECONNRESET';
      throw new EndpointError(`${url.origin}: ${cause.message}`, { cause, isPassing });
    }
    if (status < 200 || status >= 300)
      throw new EndpointError(`${url.origin} responded with status ${status}`, {
        isPassing: passingStatuses.includes(status),
      });
    if (text.trim() === '') return undefined;
    try {
      return JSON.parse(text);
    } catch (cause) {
      throw new EndpointError(`the response from ${url.origin} is not valid JSON`, { cause });
    }
  }

  get url(): URL {
    return this.#url;
  }

  close(): void {
    this.#client.close();
  }
}
