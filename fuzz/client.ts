/** Sends fuzz cases to one address. HTTP cases reuse connections; each raw case opens its own. */

import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { Agent, request } from 'node:https';
import { connect as connectTls, type SecureContextOptions } from 'node:tls';
import { type Answer, bodyBytes, type FuzzCase, type HttpCase, type Identity, type RawCase } from './types.ts';

export interface ClientOptions {
  readonly host: string;
  readonly port: number;
  tlsOf(identity: Identity): SecureContextOptions;
}

/** The client closes a streaming response (a watch or a followed log) this long after its headers arrive. */
const streamMs = 40;
/** How long the client reads from a raw connection after sending the last chunk. */
const rawMs = 60;
const hangMs = 20_000;
const maxKeptBytes = 16 * 1024 * 1024;

export class FuzzClient {
  readonly #options: ClientOptions;
  readonly #agents = new Map<Identity, Agent>();
  readonly #sessions = new Map<Identity, ClientHttp2Session>();

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  send(one: FuzzCase): Promise<Answer> {
    if (one.kind === 'raw') return this.#raw(one);
    return one.version === 2 ? this.#http2(one) : this.#http1(one);
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    for (const session of this.#sessions.values()) session.destroy();
    this.#sessions.clear();
  }

  #http1(one: HttpCase): Promise<Answer> {
    const { host, port } = this.#options;
    let agent = this.#agents.get(one.as);
    if (!agent) {
      agent = new Agent({ keepAlive: true, maxSockets: 4, ...this.#options.tlsOf(one.as) });
      this.#agents.set(one.as, agent);
    }
    const body = one.body === undefined ? undefined : bodyBytes(one.body);
    const length = body && !('transfer-encoding' in one.headers) ? { 'content-length': String(body.length) } : {};
    const startedMs = performance.now();
    return new Promise((resolve, reject) => {
      const headers = { ...one.headers, ...length };
      const outgoing = request({ host, port, method: one.method, path: one.path, headers, agent });
      const answer = collector(startedMs, resolve);
      const timer = setTimeout(() => outgoing.destroy(), hangMs);
      outgoing.on('close', () => {
        clearTimeout(timer);
        if (answer.begun || !outgoing.errored) answer.end();
      });
      outgoing.on('error', () => {
        // The server probably closed the idle connection just as it was reused, so the request is sent again.
        if (outgoing.reusedSocket && !answer.begun) {
          agent.destroy();
          resolve(this.#http1(one));
        } else answer.end();
      });
      outgoing.on('upgrade', (incoming, socket) => {
        answer.head(incoming.statusCode ?? 0, '');
        socket.on('error', () => undefined);
        socket.destroy();
        answer.end();
      });
      outgoing.on('response', (incoming) => {
        answer.head(incoming.statusCode ?? 0, String(incoming.headers['content-type'] ?? ''));
        incoming.on('data', (chunk: Buffer) => answer.data(chunk));
        incoming.on('end', () => answer.end());
        incoming.on('error', () => answer.end());
        if (isStream(one)) setTimeout(() => outgoing.destroy(), streamMs);
      });
      try {
        outgoing.end(body);
      } catch (error) {
        reject(error);
      }
    });
  }

  #http2(one: HttpCase): Promise<Answer> {
    const session = this.#session(one.as);
    const body = one.body === undefined ? undefined : bodyBytes(one.body);
    const startedMs = performance.now();
    return new Promise((resolve) => {
      const answer = collector(startedMs, resolve);
      const head = { ':method': one.method, ':path': one.path, ...one.headers };
      const stream = session.request(head, { endStream: body === undefined });
      const timer = setTimeout(() => stream.destroy(), hangMs);
      stream.on('response', (headers) => {
        answer.head(Number(headers[':status']), String(headers['content-type'] ?? ''));
        if (isStream(one)) setTimeout(() => stream.destroy(), streamMs);
      });
      stream.on('data', (chunk: Buffer) => answer.data(chunk));
      stream.on('end', () => answer.end());
      stream.on('error', () => answer.end());
      stream.on('close', () => {
        clearTimeout(timer);
        answer.end();
      });
      if (body) stream.end(body);
    });
  }

  #session(as: Identity): ClientHttp2Session {
    const known = this.#sessions.get(as);
    if (known && !known.closed && !known.destroyed) return known;
    const { host, port, tlsOf } = this.#options;
    const session = connectHttp2(`https://${host}:${port}`, { ...tlsOf(as) });
    session.on('error', () => this.#sessions.delete(as));
    session.on('close', () => this.#sessions.delete(as));
    this.#sessions.set(as, session);
    return session;
  }

  #raw(one: RawCase): Promise<Answer> {
    const { host, port, tlsOf } = this.#options;
    const startedMs = performance.now();
    return new Promise((resolve) => {
      const answer = collector(startedMs, resolve);
      const socket = connectTls({ host, port, ALPNProtocols: [one.protocol], ...tlsOf(one.as) });
      const chunks = one.chunks.map((chunk) => Buffer.from(chunk, 'base64'));
      const finish = () => {
        socket.destroy();
        answer.end();
      };
      socket.on('error', finish);
      socket.on('close', finish);
      socket.on('data', (chunk: Buffer) => answer.data(chunk));
      socket.on('secureConnect', () => {
        const next = () => {
          const chunk = chunks.shift();
          if (chunk === undefined || socket.destroyed) return setTimeout(finish, rawMs);
          return socket.write(chunk, () => setImmediate(next));
        };
        next();
      });
    });
  }
}

function isStream({ path }: HttpCase): boolean {
  return path.includes('watch') || path.includes('follow=');
}

function collector(startedMs: number, resolve: (answer: Answer) => void) {
  let status = 0;
  let contentType = '';
  const chunks: Buffer[] = [];
  let bytes = 0;
  return {
    get begun(): boolean {
      return status !== 0;
    },
    head(code: number, type: string): void {
      status = code;
      contentType = type;
    },
    data(chunk: Buffer): void {
      bytes += chunk.length;
      if (bytes <= maxKeptBytes) chunks.push(chunk);
    },
    end(): void {
      resolve({ status, contentType, body: Buffer.concat(chunks), ms: performance.now() - startedMs });
    },
  };
}
