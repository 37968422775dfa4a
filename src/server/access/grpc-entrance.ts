/**
 * Applies the gate (revocation, access rules, limits and audit) to each gRPC call on the gRPC port, before its handler
 * runs. For methods with the rule `rbac`, it checks only the credential and leaves the rest to the handler.
 */
import type { TLSSocket } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import { ApiError } from '../../api/status.ts';
import { certificateUser, peerOf } from '../../apiserver/authentication/client-certificate.ts';
import { type Call, type EndCall, endTrail, type Gate } from '../../apiserver/gate/index.ts';
import { identities, type UserInfo } from '../../apiserver/types.ts';
import { toGrpcFailure } from '../../grpc-api/grpc-status.ts';
import { grpcRules, membershipQuestion } from './grpc-rules.ts';

/** Maps gRPC codes to the HTTP codes that the audit log uses. */
const httpCodes: Readonly<Partial<Record<grpc.status, number>>> = {
  [grpc.status.OK]: 200,
  [grpc.status.INVALID_ARGUMENT]: 400,
  [grpc.status.FAILED_PRECONDITION]: 400,
  [grpc.status.UNAUTHENTICATED]: 401,
  [grpc.status.PERMISSION_DENIED]: 403,
  [grpc.status.NOT_FOUND]: 404,
  [grpc.status.ALREADY_EXISTS]: 409,
  [grpc.status.ABORTED]: 409,
  [grpc.status.RESOURCE_EXHAUSTED]: 429,
  [grpc.status.UNAVAILABLE]: 503,
  [grpc.status.DEADLINE_EXCEEDED]: 504,
};

interface Peer {
  readonly socket: TLSSocket;
  /** Undefined if the client certificate is missing, is not trusted, or does not have exactly one common name. */
  readonly user: UserInfo | undefined;
}

export class GrpcEntrance {
  readonly #gate: Gate;
  /** Caches peers by remote and local address, because grpc-js would parse the certificate again for each call. */
  readonly #peers = new Map<string, Peer>();

  constructor(gate: Gate) {
    this.#gate = gate;
  }

  /** The connection callback for `listenForGrpc`. */
  readonly onConnection = (socket: TLSSocket): void => {
    const key = keyOf(socket);
    this.#peers.set(key, { socket, user: userOf(socket) });
    socket.once('close', () => {
      if (this.#peers.get(key)?.socket === socket) this.#peers.delete(key);
    });
  };

  /** The interceptor to pass in the server's `interceptors` option. */
  readonly interceptor: grpc.ServerInterceptor = ({ path }, next) => {
    let end: EndCall | undefined;
    const listener: grpc.ServerListener = {
      onReceiveMetadata: (metadata, proceed) => {
        try {
          end = this.#enter(path, this.#peers.get(keyOf(next.getConnectionInfo())), metadata);
        } catch (error) {
          next.sendStatus(toGrpcFailure(error));
          return;
        }
        proceed(metadata);
      },
      // Called at the end of every call. If no status was sent, the caller closed its stream.
      onCancel: () => end?.(200),
    };
    return new grpc.ServerInterceptingCall(next, {
      start: (proceed) => proceed(listener),
      sendStatus(status, proceed) {
        end?.(httpCodes[status.code] ?? 500);
        proceed(status);
      },
    });
  };

  /**
   * Admits a call and returns the function that ends it, or undefined for a method with the rule `rbac`.
   * @throws ApiError if the call is refused
   */
  #enter(path: string, peer: Peer | undefined, metadata: grpc.Metadata): EndCall | undefined {
    if (!peer?.user)
      throw new ApiError('Unauthorized', 'a trusted client certificate with exactly one common name is required');
    const { user, socket } = peer;
    const rule = grpcRules.get(path);
    const call: Call = {
      user,
      info: { kind: 'other', verb: 'post', path },
      source: socket.remoteAddress,
      userAgent: metadata.get('user-agent')[0]?.toString(),
    };
    if (path === membershipQuestion && user.name.startsWith(identities.masterUserPrefix))
      return this.#gate.enter({ ...call, user: { name: user.name, groups: user.groups } }, rule);
    if (rule !== 'rbac') return this.#gate.enter(call, rule, socket);
    // Only checks that the credential is still valid. The handler's API client applies limits and audit to the call, as
    // for any API request.
    try {
      this.#gate.admit(user, socket);
      return undefined;
    } catch (error) {
      endTrail(this.#gate.audit(call), error as Error);
      throw error;
    }
  }
}

/** Returns undefined if the client certificate is missing, is not trusted, or does not have exactly one common name. */
export function userOf(socket: TLSSocket): UserInfo | undefined {
  try {
    return certificateUser(peerOf(socket));
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

function keyOf(ends: ReturnType<grpc.ServerInterceptingCallInterface['getConnectionInfo']>): string {
  return `${ends.remoteAddress} ${ends.remotePort} ${ends.localAddress}`;
}
