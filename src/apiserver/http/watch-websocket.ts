/** Serves a watch over a WebSocket, with one JSON text message per event. Input from the client is ignored. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { admitWatch } from '../gate/admit-watch.ts';
import { acceptLogSocket } from '../streaming/log-websocket.ts';
import type { Target } from '../target.ts';
import type { RequestContext } from '../types.ts';
import type { WatchStream } from '../verbs/watch.ts';
import { EventEncoder } from './encode.ts';
import type { ResourceHandlerOptions } from './handle-resource.ts';
import { negotiate } from './negotiate.ts';
import { watchOptions } from './query-options.ts';

/**
 * Resolves when the watch has ended.
 *
 * @throws ApiError, before any part of the response is written
 */
export async function watchOverWebSocket(
  { api, closing, watches, serving }: ResourceHandlerOptions,
  context: RequestContext,
  target: Target,
  query: URLSearchParams,
  upgrade: { readonly request: IncomingMessage; readonly socket: Duplex; readonly head: Buffer },
): Promise<void> {
  const { request, socket, head } = upgrade;
  if (request.headers.upgrade?.toLowerCase() !== 'websocket') {
    throw new ApiError(
      'BadRequest',
      `cannot upgrade to "${request.headers.upgrade ?? ''}": a watch can only be upgraded to a WebSocket`,
    );
  }
  const accepted = negotiate(request.headers.accept, false);
  const signal = context.signal ? AbortSignal.any([context.signal, closing]) : closing;
  const giveBack = watches.take(context.user);
  let stream: WatchStream | undefined;
  try {
    stream = await api.watch({ ...context, signal }, target, { ...watchOptions(query), until: admitWatch(serving) });
    const encoder = new EventEncoder(stream.definition, { ...accepted, encoding: 'json' }, 'Metadata');
    // The subprotocol is unused, but browsers require the server to select one that they offered.
    const [protocol = ''] = (request.headers['sec-websocket-protocol'] ?? '').split(',');
    const webSocket = await acceptLogSocket(request, socket, head, protocol.trim());
    webSocket.on('error', () => webSocket.terminate());
    for await (const batch of stream) {
      for (const event of batch) {
        if (webSocket.readyState !== webSocket.OPEN) return;
        const text = encoder.encode([event], api.clock.nowMs()).toString().trimEnd();
        // Waits for each send, which applies backpressure.
        await new Promise<void>((resolve) => webSocket.send(text, () => resolve()));
      }
    }
    webSocket.close(1000);
  } finally {
    stream?.close();
    giveBack();
  }
}
