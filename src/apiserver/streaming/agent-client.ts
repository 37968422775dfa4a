/**
 * The HTTPS client for node agents, which presents this master's certificate. The agent's certificate must name the
 * expected node.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, checkServerIdentity, connect as connectTls } from 'node:tls';
import { ApiError, type Status } from '../../api/status.ts';
import { explained } from '../../lib/tls/explain-connection.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { AgentEndpoint } from './agent-endpoint.ts';

const connectTimeoutMs = 10_000;
const keepAliveMs = 30_000;
const maxErrorBytes = 64 * 1024;

const bareCall: AgentRequest = { method: 'GET', path: '/', headers: {} };

export interface AgentRequest {
  readonly method: string;
  /** The path and query. */
  readonly path: string;
  readonly headers: Record<string, string | string[]>;
  readonly body?: Uint8Array | undefined;
  /** Aborts the request and its response. */
  readonly signal?: AbortSignal | undefined;
}

export interface AgentUpgrade {
  readonly socket: Duplex;
  readonly headers: IncomingHttpHeaders;
  /** First bytes of the upgraded protocol. */
  readonly head: Buffer;
}

export class AgentClient {
  readonly #certificates: Pick<ReloadingCertificates, 'current'>;

  constructor(certificates: Pick<ReloadingCertificates, 'current'>) {
    this.#certificates = certificates;
  }

  /**
   * Sends a request, and resolves to the response if its status is 200.
   *
   * @throws ApiError for any other status (see `readError`), or ServiceUnavailable if the agent is unreachable
   */
  get(endpoint: AgentEndpoint, call: AgentRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#options(endpoint, call));
      startTimeout(outgoing, this.#reject(endpoint, reject));
      outgoing.on('response', (response) => {
        if (response.statusCode === 200) resolve(response);
        else readError(response, endpoint).then(reject, reject);
      });
      outgoing.end(call.body);
    });
  }

  /**
   * Resolves to the upgraded connection.
   *
   * @throws ApiError as {@link get} does
   */
  upgrade(endpoint: AgentEndpoint, call: AgentRequest): Promise<AgentUpgrade> {
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#options(endpoint, call));
      startTimeout(outgoing, this.#reject(endpoint, reject));
      outgoing.on('upgrade', (response, socket, head) => resolve({ socket, headers: response.headers, head }));
      outgoing.on('response', (response) => readError(response, endpoint).then(reject, reject));
      outgoing.end();
    });
  }

  /**
   * Opens a raw TLS connection, for a caller that speaks HTTP itself.
   *
   * @throws ApiError ServiceUnavailable
   */
  connect(endpoint: AgentEndpoint): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const { host, port, ca, cert, key, checkServerIdentity } = this.#options(endpoint, bareCall);
      const socket = connectTls({
        host: host!,
        port: Number(port),
        ca,
        cert,
        key,
        checkServerIdentity,
      } as ConnectionOptions);
      socket.setKeepAlive(true, keepAliveMs);
      const timer = setTimeout(
        () => socket.destroy(new Error(`the connection attempt timed out after ${connectTimeoutMs} ms`)),
        connectTimeoutMs,
      );
      const fail = (error: Error) => {
        clearTimeout(timer);
        this.#reject(endpoint, reject)(error);
      };
      socket.once('error', fail);
      socket.once('secureConnect', () => {
        clearTimeout(timer);
        socket.off('error', fail);
        resolve(socket);
      });
    });
  }

  /** Wraps a connection error in an ApiError, with an explanation if a certificate caused it. */
  #reject({ host, port, nodeName }: AgentEndpoint, reject: (error: ApiError) => void): (error: Error) => void {
    return (error) =>
      void explained(error, { host, port, ...this.#certificates.current }).then((cause) => {
        const message = `cannot reach the agent of node "${nodeName}" at ${host}:${port}: ${cause.message}`;
        reject(new ApiError('ServiceUnavailable', message, undefined, { cause }));
      });
  }

  #options(endpoint: AgentEndpoint, call: AgentRequest): RequestOptions {
    return {
      host: endpoint.host,
      port: endpoint.port,
      method: call.method,
      path: call.path,
      headers: call.headers,
      // Each exchange gets its own connection, because it may last for hours and its failure must not affect others.
      agent: false,
      ...this.#certificates.current,
      checkServerIdentity: (host, certificate) => {
        if (certificate.subject.CN !== `system:node:${endpoint.nodeName}`) {
          return new Error(
            `the certificate belongs to "${certificate.subject.CN}", not to node "${endpoint.nodeName}"`,
          );
        }
        return checkServerIdentity(host, certificate);
      },
      ...(call.signal && { signal: call.signal }),
    };
  }
}

/**
 * Limits only the time to connect and complete the handshake. The response, such as that of `logs -f`, has no timeout.
 */
function startTimeout(outgoing: ReturnType<typeof request>, reject: (error: Error) => void): void {
  const timer = setTimeout(
    () => outgoing.destroy(new Error(`the connection attempt timed out after ${connectTimeoutMs} ms`)),
    connectTimeoutMs,
  );
  outgoing.on('socket', (socket) => {
    socket.setKeepAlive(true, keepAliveMs);
    socket.once('secureConnect', () => clearTimeout(timer));
  });
  outgoing.on('close', () => clearTimeout(timer));
  outgoing.on('error', reject);
}

/** Converts an error response to an ApiError. An agent reports errors as a Status, and a kubelet as a line of text. */
async function readError(response: IncomingMessage, endpoint: AgentEndpoint): Promise<ApiError> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += (chunk as Buffer).length;
    if (bytes > maxErrorBytes) break;
    chunks.push(chunk as Buffer);
  }
  const text = Buffer.concat(chunks).toString();
  const fallback = `the agent of node "${endpoint.nodeName}" answered HTTP ${response.statusCode}: ${text.slice(0, 1000)}`;
  // A 401 or 403 concerns this master's certificate, not the caller's credentials.
  if (response.statusCode === 401 || response.statusCode === 403) return new ApiError('InternalError', fallback);
  try {
    const status = JSON.parse(text) as Status;
    if (status.kind === 'Status') return ApiError.fromStatus(status);
  } catch {
    const said = text.trim();
    if (response.statusCode === 400 && said !== '') return new ApiError('BadRequest', said);
    if (response.statusCode === 404) return new ApiError('NotFound', said || fallback);
  }
  return new ApiError('InternalError', fallback);
}
