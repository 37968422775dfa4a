/**
 * A client of containerd's CRI streaming server, for the two operations that only it can do: attach (it owns the FIFOs
 * of a container's main process) and port-forward (it dials inside the pod's network namespace). Each use requests a
 * single-use URL on a loopback port from the CRI.
 */
import type { ClientRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import { request } from '../../lib/http/node-http.ts';
import { containerdClient } from '../runtime/containerd-client.ts';
import type { StreamSelection } from './process-streams.ts';

const connectTimeoutMs = 10_000;

export interface UpgradedConnection {
  readonly socket: Duplex;
  /** The headers of the 101 response, with lower-case names. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** Upgraded connections to a container's or a sandbox's streaming endpoint. */
export interface RuntimeStreaming {
  attach(containerId: string, selection: StreamSelection, headers: Record<string, string>): Promise<UpgradedConnection>;
  portForward(
    sandboxId: string,
    ports: readonly number[],
    headers: Record<string, string>,
  ): Promise<UpgradedConnection>;
}

export class CriStreaming implements RuntimeStreaming {
  readonly #runtime: GrpcClient<typeof RuntimeService>;

  constructor(socket: string) {
    this.#runtime = containerdClient(RuntimeService, socket);
  }

  async attach(
    containerId: string,
    selection: StreamSelection,
    headers: Record<string, string>,
  ): Promise<UpgradedConnection> {
    const { url } = await this.#runtime.unary(
      RuntimeService.method.attach,
      { containerId, ...selection },
      { deadline: Date.now() + connectTimeoutMs },
    );
    return upgrade(url, headers);
  }

  async portForward(
    sandboxId: string,
    ports: readonly number[],
    headers: Record<string, string>,
  ): Promise<UpgradedConnection> {
    const { url } = await this.#runtime.unary(
      RuntimeService.method.portForward,
      { podSandboxId: sandboxId, port: [...ports] },
      { deadline: Date.now() + connectTimeoutMs },
    );
    return upgrade(url, headers);
  }

  close(): void {
    this.#runtime.close();
  }
}

function upgrade(url: string, headers: Record<string, string>): Promise<UpgradedConnection> {
  return new Promise((resolve, reject) => {
    const call: ClientRequest = request(url, {
      // A SPDY upgrade uses POST, and a WebSocket handshake uses GET.
      method: headers.upgrade?.toLowerCase() === 'websocket' ? 'GET' : 'POST',
      headers: { connection: 'Upgrade', ...headers },
      timeout: connectTimeoutMs,
    });
    call.on('upgrade', (response, socket, head) => {
      socket.setTimeout(0);
      // Until the caller adds its own error listener, a reset must not crash the process.
      socket.on('error', () => socket.destroy());
      if (head.length > 0) socket.unshift(head);
      resolve({ socket, headers: response.headers });
    });
    call.on('response', (response) => {
      response.resume();
      reject(
        new ApiError(
          'InternalError',
          `the container runtime refused a streaming connection: HTTP ${response.statusCode}`,
        ),
      );
    });
    call.on('timeout', () => call.destroy(new Error(`no response within ${connectTimeoutMs} ms`)));
    call.on('error', (error) => {
      reject(
        new ApiError(
          'InternalError',
          `cannot reach the container runtime's streaming server: ${error.message}`,
          undefined,
          { cause: error },
        ),
      );
    });
    call.end();
  });
}
