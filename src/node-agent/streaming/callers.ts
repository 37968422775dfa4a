/**
 * Tracks the callers of the agent's port: refuses revoked identities, closes their connections, and limits each
 * caller's streams.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { ApiError, isReason } from '../../api/status.ts';
import { issuedAtMs } from '../../lib/tls/issued-at.ts';
import type { RevocationList } from '../session/revocation-list.ts';
import { bearerToken } from './authenticate.ts';
import type { TokenCallers } from './token-callers.ts';

export interface StreamLimits {
  readonly total: number;
  readonly perCaller: number;
}

/**
 * The limits on concurrent requests. Long-running streams such as logs and exec count, and so do short requests such as
 * `/metrics`.
 */
const defaultLimits: StreamLimits = { total: 2_000, perCaller: 500 };

export interface CallersOptions {
  /** If absent, no identity is revoked. */
  readonly revocations?: Pick<RevocationList, 'isRevoked' | 'onChange'> | undefined;
  /** Reviews bearer tokens. If absent, only client certificates are accepted. */
  readonly tokens?: TokenCallers | undefined;
  readonly streamLimits?: StreamLimits | undefined;
}

export interface Caller {
  readonly name: string;
  /**
   * Masters are exempt from the per-caller stream limit: a master carries the streams of many users, and limits each
   * user itself.
   */
  readonly isMaster: boolean;
}

export class Callers {
  readonly #options: CallersOptions;
  readonly #certificates = new Map<Duplex, { readonly name: string; readonly issuedMs: number }>();
  /** The running requests, each with its bearer token, or undefined if the caller used a certificate. */
  readonly #running = new Map<IncomingMessage, string | undefined>();
  readonly #counts = new Map<string, number>();
  readonly #unsubscribe: (() => void) | undefined;

  constructor(options: CallersOptions) {
    this.#options = options;
    this.#unsubscribe = options.revocations?.onChange(() => this.#closeRevoked());
  }

  get streams(): number {
    return this.#running.size;
  }

  connected(socket: Duplex): void {
    if (!(socket instanceof TLSSocket) || !socket.authorized) return;
    const { subject, serialNumber, valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate();
    const issuedMs = issuedAtMs({ serialNumber, validFrom, validTo });
    this.#certificates.set(socket, { name: String(subject?.CN ?? ''), issuedMs });
    socket.once('close', () => this.#certificates.delete(socket));
  }

  /** Returns an error if the connection's certificate is revoked, or undefined. */
  refusal(socket: Duplex): ApiError | undefined {
    const certificate = this.#certificates.get(socket);
    if (!certificate || !this.#options.revocations?.isRevoked(certificate.name, certificate.issuedMs)) return undefined;
    return new ApiError('Unauthorized', `the credentials of "${certificate.name}" were revoked`);
  }

  /** Runs `work` within the stream limits. @throws ApiError TooManyRequests, or what `work` throws */
  async run({ name, isMaster }: Caller, request: IncomingMessage, work: () => Promise<void>): Promise<void> {
    const { total, perCaller } = this.#options.streamLimits ?? defaultLimits;
    const own = this.#counts.get(name) ?? 0;
    if (this.streams >= total) throw tooMany(`this node has reached its limit of ${total} open streams`);
    if (own >= perCaller && !isMaster)
      throw tooMany(`user "${name}" has ${own} streams on this node, which is the limit`);
    this.#counts.set(name, own + 1);
    this.#running.set(request, this.#certificates.has(request.socket) ? undefined : bearerToken(request));
    try {
      await work();
    } finally {
      this.#running.delete(request);
      const left = this.#counts.get(name)! - 1;
      if (left === 0) this.#counts.delete(name);
      else this.#counts.set(name, left);
    }
  }

  stop(): void {
    this.#unsubscribe?.();
  }

  #closeRevoked(): void {
    for (const socket of this.#certificates.keys()) if (this.refusal(socket)) socket.destroy();
    // Reviews the tokens of running requests again: only a master knows whether a token belongs to a pod of a removed
    // node.
    const { tokens } = this.#options;
    tokens?.forgetUsers();
    for (const [{ socket }, token] of this.#running) {
      if (token === undefined) continue;
      tokens?.identify(token).catch((error: unknown) => {
        if (isReason(error, 'Unauthorized')) socket.destroy();
      });
    }
  }
}

function tooMany(message: string): ApiError {
  return new ApiError('TooManyRequests', message, { retryAfterSeconds: 1 });
}
