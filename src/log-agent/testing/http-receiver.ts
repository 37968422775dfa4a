/** A fake HTTP receiver that records requests and returns scripted responses. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { ownHost } from '../../lib/testing/own-host.ts';

export interface Received {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  /** The request body, after any gzip encoding has been decoded. */
  readonly body: Buffer;
}

export interface Answer {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export class HttpReceiver {
  readonly received: Received[] = [];
  /** The responses to the next requests, in order. Later requests get {@link usual}. */
  readonly answers: Answer[] = [];
  usual: (received: Received) => Answer = () => ({});
  url = '';
  readonly #server: Server = createServer(async (request, response) => {
    const sent = await buffer(request);
    const { method = '', url: path = '', headers } = request;
    const body = headers['content-encoding'] === 'gzip' ? gunzipSync(sent) : sent;
    const received = { method, path, headers, body };
    this.received.push(received);
    const answer = this.answers.shift() ?? this.usual(received);
    response.writeHead(answer.status ?? 200, answer.headers ?? {}).end(answer.body);
  });

  async listen(): Promise<this> {
    await once(this.#server.listen(0, ownHost), 'listening');
    this.url = `http://${ownHost}:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
