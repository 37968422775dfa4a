/**
 * An HTTPS transport with keep-alive and a client certificate or token. It throws `ApiError` for an error response, for
 * an unreachable server (`ServiceUnavailable`) and for a missed deadline (`Timeout`; the request may still have been
 * applied).
 */
import type { IncomingMessage } from 'node:http';
import { type Agent, request } from 'node:https';
import { createSecureContext, type SecureContext } from 'node:tls';
import { ApiError, type Status } from '../api/status.ts';
import { programVersion } from '../lib/process/program.ts';
import { explained } from '../lib/tls/explain-connection.ts';
import { withCredentials } from './credentials/authenticate.ts';
import type { Credentials } from './credentials/source.ts';
import type { ClusterAccess } from './kubeconfig.ts';
import { agentFor } from './proxy-agent.ts';

const defaultTimeoutMs = 60_000;
const httpsPort = 443;
export const connectTimeoutMs = 10_000;
/** The limit of connections for requests. Further requests wait for a free connection, up to their own deadline. */
export const maxSockets = 64;
/** The limit of connections for streams, such as watches. */
const maxStreams = 4_096;
/**
 * The idle time before TCP keep-alive probes start on a stream. The stream then fails about 10 s later if its peer has
 * lost power, or at once if the address has moved to another host.
 */
const streamKeepAliveMs = 2_000;
/** The size limit of a response body that is read whole. A larger body fails the request. */
const maxResponseBytes = 256 * 1024 * 1024;

export interface HttpRequest {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  readonly body?: string | Buffer | undefined;
  readonly contentType?: string | undefined;
  readonly accept?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The timeout in milliseconds until the last byte of the response. It does not apply to streams. Default 60,000. */
  readonly timeoutMs?: number | undefined;
  /** Called with the text of each `Warning` header with code 299, the code that Kubernetes uses. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** A kept-alive connection turned out to be closed when it was used again. */
class StaleConnectionError extends Error {}

export class HttpsTransport {
  readonly access: ClusterAccess;
  readonly userAgent: string;
  readonly #agent: Agent;
  /** Streams have a separate pool: they stay open for hours, and one watch per kind would exhaust the request pool. */
  readonly #streamAgent: Agent;
  /**
   * The TLS context, which all connections share because parsing the key and certificates costs more than connecting.
   */
  #tls: { readonly credentials: Credentials; readonly secureContext: SecureContext } | undefined;
  /** Incremented whenever the client certificate changes. */
  #generation = 0;

  /** `program` goes into the User-Agent, which appears in audit logs and names the default field manager. */
  constructor(access: ClusterAccess, program = 'trimast') {
    if (!access.server.startsWith('https://'))
      throw new Error(`server "${access.server}" is not an https URL: the API is served over TLS only`);
    this.access = access;
    this.userAgent = `${program}/${programVersion} (${process.platform}/${process.arch})`;
    const options = {
      keepAlive: true,
      rejectUnauthorized: access.insecureSkipVerify !== true,
      ...(access.serverName && { servername: access.serverName }),
    };
    this.#agent = agentFor(access, { ...options, maxSockets });
    this.#streamAgent = agentFor(access, { ...options, maxSockets: maxStreams });
  }

  /** Sends a request and returns the whole body of a successful response. */
  send(options: HttpRequest): Promise<Buffer> {
    return withCredentials(this.access, options.signal, (credentials) => this.#send(options, credentials));
  }

  async #send(options: HttpRequest, credentials: Credentials): Promise<Buffer> {
    const timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    const timeout = AbortSignal.timeout(timeoutMs);
    const signal = options.signal ? AbortSignal.any([options.signal, timeout]) : timeout;
    try {
      return await readAll(await this.#open(options, credentials, signal));
    } catch (error) {
      if (timeout.aborted && !options.signal?.aborted)
        throw new ApiError(
          'Timeout',
          `${options.method} ${options.path}: no answer within ${timeoutMs} ms`,
          undefined,
          { cause: error },
        );
      throw asApiError(error, options);
    }
  }

  /**
   * Returns a successful response as a stream, which the caller must consume or destroy. `signal` also aborts the body.
   */
  async stream(options: HttpRequest): Promise<IncomingMessage> {
    try {
      return await withCredentials(this.access, options.signal, (credentials) =>
        this.#open(options, credentials, options.signal, this.#streamAgent),
      );
    } catch (error) {
      throw asApiError(error, options);
    }
  }

  close(): void {
    this.#agent.destroy();
    this.#streamAgent.destroy();
  }

  /**
   * Opens a request, and retries a GET once if its kept-alive connection was closed. A write is not retried, because
   * its first attempt may have reached the server.
   */
  async #open(
    options: HttpRequest,
    credentials: Credentials,
    signal: AbortSignal | undefined,
    agent = this.#agent,
  ): Promise<IncomingMessage> {
    try {
      return await this.#openOnce(options, credentials, signal, agent);
    } catch (error) {
      if (options.method !== 'GET' || !(error instanceof StaleConnectionError))
        throw await this.#explained(error as Error, credentials);
      return await this.#openOnce(options, credentials, signal, agent);
    }
  }

  /**
   * If a certificate caused the error, returns an error that says which one and why. Skips the diagnosis without a
   * configured CA, or with `serverName` or a proxy.
   */
  #explained(error: Error, { cert, key }: Credentials): Promise<Error> {
    const { server, ca, serverName, proxyUrl } = this.access;
    const { hostname, port } = new URL(server);
    const host = hostname.replace(/^\[(.*)\]$/, '$1');
    if (ca === undefined || serverName || proxyUrl) return Promise.resolve(error);
    return explained(error, { host, port: Number(port || httpsPort), ca, cert, key });
  }

  #tlsOptions({ cert, key }: Credentials): { secureContext: SecureContext; sessionIdContext: string } {
    if (!this.#tls || this.#tls.credentials.cert !== cert || this.#tls.credentials.key !== key) {
      this.#tls = { credentials: { cert, key }, secureContext: createSecureContext({ ca: this.access.ca, cert, key }) };
      this.#generation++;
    }
    // The agent pools connections and TLS sessions by `sessionIdContext`, so connections with an older certificate are
    // not reused.
    return { secureContext: this.#tls.secureContext, sessionIdContext: String(this.#generation) };
  }

  #openOnce(
    options: HttpRequest,
    credentials: Credentials,
    signal: AbortSignal | undefined,
    agent: Agent,
  ): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const headers: Record<string, string | number> = {
      accept: options.accept ?? 'application/json',
      'user-agent': this.userAgent,
    };
    if (credentials.token) headers.authorization = `Bearer ${credentials.token}`;
    if (options.body !== undefined) {
      headers['content-type'] = options.contentType ?? 'application/json';
      headers['content-length'] = Buffer.byteLength(options.body);
    }
    const settings = { method: options.method, agent, headers, ...this.#tlsOptions(credentials) };
    const outgoing = request(`${this.access.server}${options.path}`, { ...settings, ...(signal && { signal }) });
    // The connect timeout starts at dialing, so it excludes the wait for a free connection.
    let connecting: NodeJS.Timeout | undefined;
    outgoing.on('socket', (socket) => {
      if (agent === this.#streamAgent) socket.setKeepAlive(true, streamKeepAliveMs);
      if (!socket.connecting) return;
      connecting = setTimeout(
        () => outgoing.destroy(new Error(`could not connect within ${connectTimeoutMs} ms`)),
        connectTimeoutMs,
      );
      socket.once('secureConnect', () => clearTimeout(connecting));
    });
    outgoing.on('close', () => clearTimeout(connecting));
    outgoing.on('error', (error: NodeJS.ErrnoException) => {
      const stale = outgoing.reusedSocket && error.code === 'ECONNRESET';
      reject(stale ? new StaleConnectionError('the server had closed the connection', { cause: error }) : error);
    });
    outgoing.on('response', (response) => {
      const code = response.statusCode ?? 500;
      if (options.onWarning) for (const text of warningsOf(response)) options.onWarning(text);
      if (code < 300) resolve(response);
      else readAll(response).then((body) => reject(failureOf(code, body)), reject);
    });
    outgoing.end(options.body);
    return promise;
  }
}

/**
 * Returns the texts of the `Warning: 299 - "text"` headers. Kubernetes sends UTF-8, but Node.js reads headers as
 * Latin-1.
 */
function warningsOf({ headers }: IncomingMessage): string[] {
  const header = Buffer.from(headers.warning ?? '', 'latin1').toString('utf8');
  return [...header.matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text]) => text!.replace(/\\(.)/g, '$1'));
}

async function readAll(response: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > maxResponseBytes) {
      response.destroy();
      throw new ApiError('RequestEntityTooLarge', `the response is larger than ${maxResponseBytes} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function failureOf(code: number, body: Buffer): ApiError {
  const text = body.toString('utf8');
  try {
    const status = JSON.parse(text) as Status;
    if (status.kind === 'Status') return ApiError.fromStatus(status);
  } catch {
    // The body is not a JSON Status, so it is reported as text below.
  }
  const reasons = {
    401: 'Unauthorized',
    403: 'Forbidden',
    404: 'NotFound',
    410: 'Expired',
    429: 'TooManyRequests',
    503: 'ServiceUnavailable',
  } as const;
  const reason = reasons[code as keyof typeof reasons] ?? 'InternalError';
  return new ApiError(reason, `the server responded with status ${code}: ${text.slice(0, 200) || '(no body)'}`);
}

export function asApiError(error: unknown, options: Pick<HttpRequest, 'method' | 'path'>): unknown {
  if (error instanceof ApiError || (error as Error).name === 'AbortError') return error;
  const message = `${options.method} ${options.path}: ${(error as Error).message}`;
  return new ApiError('ServiceUnavailable', message, undefined, { cause: error });
}
