/**
 * The way out to services of others: webhooks, identity providers, storage. It believes whom the machine believes (or whom it is told to), goes through
 * the proxy that the environment names, keeps connections, and gives up on a service that cannot be reached or falls silent, not on one that is slow.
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
/** Of a body that is sent, so that it can be seen moving. */
const pieceBytes = 64 * 1024;

export interface OutgoingOptions extends Trust, Reach {
  /** Makes the connections instead of the network: to something inside of the cluster. */
  readonly connect?: ((signal: AbortSignal) => Promise<Duplex>) | undefined;
  /** At a time; more requests wait. Default 32. */
  readonly maxSockets?: number | undefined;
  /** TCP, proxy and TLS together. Default 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Where proxies are named; default: that of the process. */
  readonly env?: NodeJS.ProcessEnv | undefined;
}

export interface OutgoingRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Uint8Array | undefined;
  /** Of the whole exchange, the answer's body too. */
  readonly signal?: AbortSignal | undefined;
  /** The service may say and take nothing for so long. Default 60,000. */
  readonly silenceMs?: number | undefined;
}

export class OutgoingClient {
  readonly #options: OutgoingOptions;
  readonly #agents = new Map<string, AgentType>();
  #context: SecureContext | undefined;

  constructor(options: OutgoingOptions = {}) {
    this.#options = options;
    // What is no certificate is said at once. The machine's take a while to read, and may never be needed.
    if (options.ca !== undefined || options.identity) this.#context = trustContext(options);
  }

  /** The answer, whatever its status. @throws Error with the system's code, or the signal's reason */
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
        // A kept connection may have been closed by the other side just now: then nothing was asked.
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
    // Without TLS the proxy is asked for the whole URL.
    const plainProxy = isSecure ? undefined : proxy;
    const at = plainProxy ?? url;
    const all: Record<string, string | number> = { host: url.host };
    for (const [name, value] of Object.entries(headers)) all[name] = writeHeaderText(value);
    if (body) all['content-length'] = body.length;
    return request({
      protocol: isSecure ? 'https:' : 'http:',
      agent: this.#agentOf(isSecure, isSecure ? proxy : plainProxy),
      host: at.hostname.replace(/^\[|\]$/g, ''),
      port: Number(at.port || (isSecure ? 443 : 80)),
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
    const late = Object.assign(new Error(`no connection within ${connectTimeoutMs / 1000} s`), { code: 'ETIMEDOUT' });
    const timer = setTimeout(() => limit.abort(late), connectTimeoutMs);
    try {
      // Without TLS it is the proxy itself that is connected to.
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

/** Also when whoever opens it does not heed the signal. */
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

/** Keeps connections that somebody else makes. */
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
      // Nothing comes because nobody takes what is here.
      if (answer && answer.readableLength > 0) asked.setTimeout(silenceMs);
      else {
        const silent = new Error(`nothing was heard for ${silenceMs / 1000} s`);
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

/** The whole body. @throws Error when it is longer */
export async function bodyOf(answer: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw new Error(`the body is larger than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
