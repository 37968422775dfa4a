/** The dispatcher's gRPC methods. Each checks the caller's certificate first. */

import { type Server, type ServerErrorResponse, type ServerUnaryCall, status } from '@grpc/grpc-js';
import { DispatcherService } from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { NetworkService } from '../gen/trimast/network/v1/network_pb.ts';
import { addService, peerSubject } from '../lib/grpc/service.ts';
import { neighbourOf } from '../network/neighbours.ts';
import { findContent } from './content/messages.ts';
import { DispatchError, toServiceError } from './dispatch-error.ts';
import { serveHeartbeats } from './heartbeat-stream.ts';
import { nodeUser, requireMaster, requireNode } from './identity.ts';
import { maxSessions } from './limits.ts';
import { isHeard, lastSeenHere, markHeard } from './liveness.ts';
import { type NetworkCall, NetworkStream } from './network/network-stream.ts';
import type { DispatcherParts } from './parts.ts';
import { answerTokenRequest } from './pod-token.ts';
import { Session } from './session.ts';

type SessionCall = ConstructorParameters<typeof Session>[0];

export function addServices(server: Server, parts: DispatcherParts): void {
  addService(server, NetworkService, {
    watchNetwork: (call) => openStream(call, () => openNetworkStream(parts, call, requireNode(peerSubject(call)))),
  });
  addService(server, DispatcherService, {
    session: (call) => openStream(call, () => openSession(parts, call, requireNode(peerSubject(call)))),
    heartbeat: (call) => openStream(call, () => serveHeartbeats(parts, call, requireNode(peerSubject(call)))),
    findContent: (call, callback) =>
      respond(callback, () =>
        findContent(parts.content, requireNode(peerSubject(call)), call.request, (name) => {
          const node = isHeard(parts, name) ? parts.source.node(name) : undefined;
          return node && neighbourOf(node);
        }),
      ),
    findImage: (call, callback) =>
      respond(callback, () => {
        requireNode(peerSubject(call));
        const image = parts.images.find(call.request.name);
        return image ? { image: { ...image, secrets: [...image.secrets] } } : {};
      }),
    issueToken(call, callback) {
      answerTokenRequest(call, parts.options.issueToken).then(
        (response) => callback(null, response),
        (error: unknown) => callback(toServiceError(error) as ServerErrorResponse),
      );
    },
    lastSeen: (call: ServerUnaryCall<{ nodes: string[] }, { ageMs?: bigint[] }>, callback) =>
      respond(callback, () => {
        requireMaster(peerSubject(call));
        return { ageMs: lastSeenHere(parts, call.request.nodes) };
      }),
  });
}

function openSession(parts: DispatcherParts, call: SessionCall, nodeName: string): void {
  const { options, streams, source, leases } = parts;
  requireCapacity(parts, streams.sessions.size, 'sessions');
  const session = new Session(call, {
    nodeName,
    masterName: options.masterName,
    client: options.clientFor(nodeUser(nodeName)),
    source,
    catchUp: parts.catchUp,
    clock: parts.clock,
    logger: options.logger,
    onHello(greeted) {
      streams.activate(greeted);
      // Write the Lease at once if the Node is not in the cache yet. A known node's Lease is left to the next periodic
      // renewal.
      if (!source.node(nodeName)) void leases.renew(nodeName);
    },
    onSeen: () => markHeard(parts, nodeName),
    isHeard: () => isHeard(parts, nodeName),
    isBusy: () => options.isBusy?.() ?? false,
    pace: parts.pace,
    masters: () => options.masters?.current() ?? [],
    revocations: () => options.revocations?.current(),
    onClose(closed) {
      if (streams.remove(closed)) leases.forget(nodeName);
    },
  });
  streams.sessions.add(session);
}

function openNetworkStream(parts: DispatcherParts, call: NetworkCall, nodeName: string): void {
  const { options, streams } = parts;
  requireCapacity(parts, streams.network.size, 'network streams');
  const stream = new NetworkStream(call, {
    nodeName,
    source: parts.network,
    bgp: options.bgp ?? '',
    encryption: options.encryption,
    suspects: () => parts.suspicions.suspects,
    client: options.systemClient,
    clock: parts.clock,
    logger: options.logger,
    onClose: (closed) => streams.network.delete(closed),
  });
  streams.network.add(stream);
}

function requireCapacity({ signal }: DispatcherParts, open: number, what: string): void {
  if (signal.aborted) throw new DispatchError(status.UNAVAILABLE, 'this master is shutting down');
  if (open >= maxSessions)
    throw new DispatchError(status.RESOURCE_EXHAUSTED, `this master has reached its limit of ${maxSessions} ${what}`);
}

/** Ends the stream with a gRPC status if `open` throws. */
function openStream(call: { emit(event: 'error', error: unknown): unknown }, open: () => void): void {
  try {
    open();
  } catch (error) {
    call.emit('error', toServiceError(error));
  }
}

/** Completes a unary call with the result of `handle`, or with a gRPC status if it throws. */
function respond<T>(callback: (error: ServerErrorResponse | null, response?: T) => void, handle: () => T): void {
  try {
    callback(null, handle());
  } catch (error) {
    callback(toServiceError(error) as ServerErrorResponse);
  }
}
