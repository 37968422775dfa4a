/**
 * The HTTP client for external services such as webhooks, identity providers and storage. It trusts the machine's CAs
 * or the configured ones, honors the proxy variables and reuses connections. It times out on an unreachable or silent
 * service, but not on a slow one.
 */
import type { Agent as AgentType, ClientRequest, IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContext } from 'node:tls';
import { writeHeaderText } from '../http/header-text.ts';
import { Agent, request } from '../http/node-http.ts';
import { dial, proxyAuthorization, type Reach, secure } from './dial.ts';
import { proxyOf } from './proxy-of.ts';
import { type Trust, trustContext } from './trust.ts';

const defaultConnectTimeoutMs = 10_000;
const defaultSilenceMs = 60_000;
const defaultMaxSockets = 32;
const maxIdleSockets = 8;
const keepAliveMs = 30_000;
/** A request body is written in chunks of this size, so that the idle timeout sees progress. */
const pieceBytes = 64 * 1024;

export interface OutgoingOptions extends Trust, Reach {
  /** Replaces the dialer, for example to reach a service inside the cluster. The proxy variables are then ignored. */
  readonly connect?: ((signal: AbortSignal) => Promise<Duplex>) | undefined;
  /** The maximum number of concurrent connections per host; further requests wait. Default: 32. */
  readonly maxSockets?: number | undefined;
  /** The timeout in milliseconds for TCP, proxy and TLS setup together. Default: 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** The source of the proxy variables. Default: `process.env`. */
  readonly env?: NodeJS.ProcessEnv | undefined;
}

export interface OutgoingRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Uint8Array | undefined;
  /** Aborts the whole exchange, including the response body. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The idle timeout in milliseconds: how long the service may go without sending or accepting data. Default: 60,000.
   */
  readonly silenceMs?: number | undefined;
}

export class OutgoingClient {
  readonly #options: OutgoingOptions;
  readonly #agents = new Map<string, AgentType>();
  #context: SecureContext | undefined;

  constructor(options: OutgoingOptions = {}) {
    this.#options = options;
    // Report invalid configured certificates immediately. The machine's CAs load lazily, because that is slow and may
    // be unnecessary.
    if (options.ca !== undefined || options.identity) this.#context = trustContext(options);
  }

  /**
   * Returns the response, whatever its status.
   *
   * @throws Error if no response arrives, for example because the connection or the TLS handshake fails or the
   * destination is not allowed
   */
  async send(outgoing: OutgoingRequest): Promise<IncomingMessage> {
    const { url } = outgoing;
    const { route } = this.#options;
    if (route && this.#proxyOf(url)) {
      const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
      await route({ host: url.hostname.replace(/^\[|\]$/g, ''), port, protocol: 'tcp', isProxied: true });
    }
    for (let attempt = 1; ; attempt++) {
      const asked = this.#ask(outgoing);
      try {
        return await answerTo(asked, outgoing);
      } catch (error) {
        // Retry once if a reused connection was reset, which usually means that the server had just closed it.
        if (attempt > 1 || !asked.reusedSocket || (error as { code?: string }).code !== 'ECONNRESET') throw error;
      }
    }
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#agents.clear();
  }

  #proxyOf(url: URL): URL | undefined {
    return this.#options.connect ? undefined : proxyOf(url, this.#options.env ?? process.env);
  }

  #ask({ method, url, headers = {}, body, signal }: OutgoingRequest): ClientRequest {
    const proxy = this.#proxyOf(url);
    const isSecure = url.protocol === 'https:';
    const path = `${url.pathname}${url.search}`;
    // For plain HTTP, the request goes to the proxy with an absolute URL.
    const plainProxy = isSecure ? undefined : proxy;
    const at = plainProxy ?? url;
    const all: Record<string, string | number> = { host: url.host };
    for (const [name, value] of Object.entries(headers)) all[name] = writeHeaderText(value);
    if (body) all['content-length'] = body.length;
    return request({
      protocol: isSecure ? 'https:' : 'http:',
      agent: this.#agentOf(isSecure, isSecure ? proxy : plainProxy),
      host: at.hostname.replace(/^\[|\]$/g, ''),
      port: Number(at.port || (at.protocol === 'https:' ? 443 : 80)),
      path: plainProxy ? `${url.origin}${path}` : path,
      headers: { ...all, ...(plainProxy && proxyAuthorization(plainProxy)) },
      method,
      ...(signal && { signal }),
    });
  }

  #agentOf(isSecure: boolean, proxy: URL | undefined): AgentType {
    const key = `${isSecure} ${proxy?.href ?? ''}`;
    let agent = this.#agents.get(key);
    if (!agent) {
      const connect = (host: string, port: number) => this.#connect(host, port, isSecure, proxy);
      agent = new OutgoingAgent(isSecure, this.#options.maxSockets ?? defaultMaxSockets, connect);
      this.#agents.set(key, agent);
    }
    return agent;
  }

  async #connect(host: string, port: number, isSecure: boolean, proxy: URL | undefined): Promise<Duplex> {
    const { connect, connectTimeoutMs = defaultConnectTimeoutMs } = this.#options;
    const limit = new AbortController();
    const late = Object.assign(new Error(`the connection attempt timed out after ${connectTimeoutMs / 1000} s`), {
      code: 'ETIMEDOUT',
    });
    const timer = setTimeout(() => limit.abort(late), connectTimeoutMs);
    try {
      // For plain HTTP through a proxy, `host` and `port` are those of the proxy.
      const reach = proxy ? { ...this.#options, route: undefined } : this.#options;
      const opening = connect?.(limit.signal) ?? dial(host, port, isSecure ? proxy : undefined, limit.signal, reach);
      const socket = await within(opening, limit.signal);
      if (!isSecure && proxy?.protocol !== 'https:') return socket;
      this.#context ??= trustContext(this.#options);
      const servername = isIP(host) === 0 ? { servername: host } : {};
      return await secure(socket, { host, ...servername, secureContext: this.#context }, limit.signal);
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Rejects on abort even if the dialer ignores the signal, and destroys a socket that arrives late. */
function within(opening: Promise<Duplex>, signal: AbortSignal): Promise<Duplex> {
  const late = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
  opening.then(
    (socket) => signal.aborted && socket.destroy(),
    () => undefined,
  );
  return Promise.race([opening, late]);
}

/** A keep-alive pool whose connections are created by a callback. */
class OutgoingAgent extends Agent {
  readonly #connect: (host: string, port: number) => Promise<Duplex>;

  constructor(isSecure: boolean, maxSockets: number, connect: (host: string, port: number) => Promise<Duplex>) {
    super({ keepAlive: true, maxSockets, maxFreeSockets: maxIdleSockets, keepAliveMsecs: keepAliveMs });
    Object.assign(this, { protocol: isSecure ? 'https:' : 'http:', defaultPort: isSecure ? 443 : 80 });
    this.#connect = connect;
  }

  override createConnection(
    { host, port }: { host?: string | null | undefined; port?: number | string | null | undefined },
    callback?: (error: Error | null, stream: Duplex) => void,
  ): undefined {
    this.#connect(host ?? '', Number(port)).then(
      (socket) => callback?.(null, socket),
      (error: Error) => callback?.(error, undefined as never),
    );
  }
}

function answerTo(
  asked: ClientRequest,
  { body, silenceMs = defaultSilenceMs }: OutgoingRequest,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    let answer: IncomingMessage | undefined;
    asked.once('response', (response) => {
      answer = response;
      resolve(response);
    });
    asked.on('error', reject);
    asked.setTimeout(silenceMs);
    asked.on('timeout', () => {
      // If the socket is idle because the caller has not read the buffered data, keep waiting.
      if (answer && answer.readableLength > 0) asked.setTimeout(silenceMs);
      else {
        const silent = new Error(`no data was received for ${silenceMs / 1000} s`);
        const error = Object.assign(silent, { code: 'ETIMEDOUT' });
        answer?.destroy(error);
        asked.destroy(error);
      }
    });
    if (body) sendBody(asked, body);
    else asked.end();
  });
}

function sendBody(asked: ClientRequest, body: Uint8Array): void {
  let at = 0;
  const more = (): void => {
    while (at < body.length) {
      const piece = body.subarray(at, at + pieceBytes);
      at += piece.length;
      if (!asked.write(piece)) {
        asked.once('drain', more);
        return;
      }
    }
    asked.end();
  };
  more();
}

/**
 * Reads the whole body.
 *
 * @throws Error as soon as the received length, or a response's declared length, exceeds `maxBytes`
 */
export async function bodyOf(answer: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const tooLarge = () => new Error(`the response body is larger than ${maxBytes} bytes`);
  // A complete response, such as one to HEAD, may declare a body that it does not have. A request is not destroyed
  // here, because its connection must still carry the refusal.
  if (answer.statusCode && !answer.complete && Number(answer.headers['content-length']) > maxBytes) {
    answer.destroy();
    throw tooLarge();
  }
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
