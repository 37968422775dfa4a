/**
 * Lets clients reach the built-in image registry through this node, by forwarding requests under `/v2/` unchanged to a
 * master. The node adds no credentials of its own, not even its certificate, so an anonymous client stays anonymous.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { request as ask } from 'node:https';
import { pipeline } from 'node:stream/promises';
import type { Clock } from '../../lib/clock.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { RegistryError } from '../../registry/index.ts';
import { reach } from '../session/reach.ts';

const path = '/v2';
const reachMs = 1_000;
/** Hop-by-hop headers, which are not forwarded. */
const ownHeaders = new Set(['connection', 'keep-alive', 'transfer-encoding', 'upgrade', 'expect']);

export function isForMasters({ url = '' }: IncomingMessage): boolean {
  return url === path || url.startsWith(`${path}/`);
}

export class RegistryForwarder {
  readonly #addresses: () => readonly string[];
  readonly #certificates: Pick<ReloadingCertificates, 'current'>;
  readonly #clock: Clock;

  /** `addresses` returns the host:port of each master's API. */
  constructor(addresses: () => readonly string[], certificates: Pick<ReloadingCertificates, 'current'>, clock: Clock) {
    this.#addresses = addresses;
    this.#certificates = certificates;
    this.#clock = clock;
  }

  /** Forwards the request. Never rejects: a failure is reported to the client. */
  async answer(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    try {
      const answer = await this.#forward(await this.#find(gone.signal), incoming, gone.signal);
      response.writeHead(answer.statusCode ?? 502, passed(answer.headers));
      await pipeline(answer, response);
    } catch (error) {
      incoming.resume();
      const { message } = error as Error;
      const told = new RegistryError('UNAVAILABLE', `cannot forward the registry request to a master: ${message}`);
      if (response.headersSent) response.destroy();
      else response.writeHead(told.status, { 'content-type': 'application/json' }).end(told.toBody());
    }
  }

  /** Returns the first reachable master. @throws Error */
  async #find(signal: AbortSignal): Promise<string> {
    let reason: unknown = new Error(
      'this node knows no master address (see "imageRegistries" in the agent\'s configuration)',
    );
    for (const address of this.#addresses()) {
      try {
        await reach(address, reachMs, this.#clock, signal);
        return address;
      } catch (error) {
        reason = error;
      }
    }
    throw reason;
  }

  #forward(address: string, incoming: IncomingMessage, signal: AbortSignal): Promise<IncomingMessage> {
    const { hostname, port } = new URL(`https://${address}`);
    return new Promise((resolve, reject) => {
      const outgoing = ask({
        host: hostname.replace(/^\[(.*)\]$/, '$1'),
        port: port || 443,
        ca: this.#certificates.current.ca,
        method: incoming.method,
        path: incoming.url,
        // Keeps the client's Host header, so that URLs in the response point back to this node.
        headers: passed(incoming.headers),
        agent: false,
        signal,
      });
      outgoing.once('response', resolve);
      outgoing.on('error', reject);
      pipeline(incoming, outgoing).catch(reject);
    });
  }
}

function passed(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !ownHeaders.has(name)));
}
