/** Adapts the transports and owners that callers of releases faf274d and 8b724f9 built. */
import { type WithOptional, withDefaults } from '../with-defaults.ts';
import type { Call, CallTransport, RequestHead } from './call.ts';
import type { ConnectionOwner } from './connection.ts';
import { type HttpExchange, respond } from './http-exchange.ts';
import type { HttpTransport } from './http-stream.ts';
import { streamHighWaterBytes } from './limits.ts';
import type { GrpcStatus } from './status.ts';

export interface ReleasedHead extends Omit<RequestHead, 'method' | 'isGrpc'> {
  /** @deprecated Why the request is no gRPC call. A connection never passes such a request to a call. */
  readonly wrong: { readonly status: GrpcStatus; readonly message: string } | undefined;
}

/** A transport of this kind takes only messages that are not split into pieces. */
export interface ReleasedCallTransport extends Omit<CallTransport, 'reply' | 'send' | 'mayStart'> {
  reply(call: Call, message: Uint8Array): void;
  send(call: Call, message: Uint8Array): void;
}

export function completeHead(head: RequestHead | ReleasedHead): RequestHead & ReleasedHead {
  return ('method' in head ? head : { method: 'POST', isGrpc: true, ...head }) as RequestHead & ReleasedHead;
}

export function completeCallTransport(transport: CallTransport | ReleasedCallTransport): CallTransport {
  if ('mayStart' in transport) return transport;
  const send: CallTransport['send'] = (call, message) => {
    transport.send(call, message as Uint8Array);
    return call.queuedBytes < streamHighWaterBytes;
  };
  return { ...withDefaults(transport, { mayStart: () => true }), send };
}

export function completeHttpTransport(transport: WithOptional<HttpTransport, 'account'>): HttpTransport {
  return withDefaults(transport, { account: () => true });
}

export function completeOwner(owner: WithOptional<ConnectionOwner, 'http'>): ConnectionOwner {
  const http = (exchange: HttpExchange) => respond(exchange, 415, 'text/plain', 'this port serves only gRPC\n');
  return withDefaults(owner, { http });
}
