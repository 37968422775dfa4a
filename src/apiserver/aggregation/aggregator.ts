/**
 * Proxies requests to aggregated API servers. The user is sent in headers, which the server trusts because this master
 * presents the front proxy's certificate. Unless the APIService sets `insecureSkipTLSVerify`, the server's certificate
 * must be valid for `SERVICE.NAMESPACE.svc` and is verified with the APIService's `caBundle`, if it has one.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../api/status.ts';
import { writeHeaderText } from '../../lib/http/header-text.ts';
import { request as httpRequest } from '../../lib/http/node-http.ts';
import { bodyOf, trustContext } from '../../lib/outgoing/index.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { WatchSeats } from '../http/watch-seats.ts';
import { forwardRequest, forwardUpgrade, type Upstream } from '../proxy/forward.ts';
import { type ConnectService, startTls } from '../proxy/index.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import type { UserInfo } from '../types.ts';
import type { RemoteService, RemoteServices } from './remote-services.ts';

const maxDocumentBytes = 32 * 1024 * 1024;
/** The limits on concurrent proxied requests on this replica. */
const limits = { total: 4_000, perUser: 2_000 };

export interface AggregatorOptions {
  readonly services: RemoteServices;
  readonly connectService: ConnectService;
  readonly frontCertificates: Pick<ReloadingCertificates, 'current'>;
}

export class Aggregator {
  readonly services: RemoteServices;
  readonly #options: AggregatorOptions;
  readonly #seats = new WatchSeats(limits, 'aggregated requests');

  constructor(options: AggregatorOptions) {
    this.services = options.services;
    this.#options = options;
  }

  /** @throws ApiError ServiceUnavailable, before any part of the response is written */
  handle(
    remote: RemoteService,
    user: UserInfo,
    request: HttpRequest,
    response: HttpResponse,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#seats.during(user, async () => {
      const upstream = await this.#reach(remote, user, request.url ?? '/', signal);
      await forwardRequest(request, response, upstream, signal);
    });
  }

  handleUpgrade(
    remote: RemoteService,
    user: UserInfo,
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
  ): Promise<void> {
    return this.#seats.during(user, async () =>
      forwardUpgrade(request, socket, head, await this.#reach(remote, user, request.url ?? '/')),
    );
  }

  /**
   * Fetches a document from the aggregated server for this master's own use, even if the APIService is marked
   * unavailable.
   *
   * @throws Error if the request fails or the response is too large. An HTTP error status is returned, not thrown.
   */
  async fetch(
    remote: RemoteService,
    path: string,
    signal: AbortSignal,
    userOrAccept: UserInfo | string = aggregatorUser,
  ): Promise<{ readonly status: number; readonly contentType: string; readonly body: Buffer }> {
    const [user, accept] =
      typeof userOrAccept === 'string' ? [aggregatorUser, userOrAccept] : [userOrAccept, 'application/json'];
    const upstream = await this.#connect(remote, path, {}, signal);
    const { socket, host } = upstream;
    try {
      const answer = await new Promise<IncomingMessage>((resolve, reject) => {
        const headers = { host, accept, ...identityHeaders(user) };
        httpRequest({ path, headers, setHost: false, createConnection: () => socket as never, signal })
          .on('response', resolve)
          .on('error', reject)
          .end();
      });
      const body = await bodyOf(answer, maxDocumentBytes);
      return { status: answer.statusCode ?? 0, contentType: answer.headers['content-type'] ?? '', body };
    } finally {
      socket.destroy();
    }
  }

  #reach(remote: RemoteService, user: UserInfo, path: string, signal?: AbortSignal): Promise<Upstream> {
    // Fails fast if the server is known to be unavailable.
    if (!remote.available) throw new ApiError('ServiceUnavailable', 'service unavailable');
    return this.#connect(remote, path, identityHeaders(user), signal);
  }

  async #connect(
    { name, namespace, port, object }: RemoteService,
    path: string,
    headers: Record<string, string | string[]>,
    signal?: AbortSignal,
  ): Promise<Upstream> {
    const servername = `${name}.${namespace}.svc`;
    const { caBundle, insecureSkipTLSVerify } = object.spec ?? {};
    const identity = this.#options.frontCertificates.current;
    const socket = await startTls(await this.#options.connectService({ namespace, name, port }, signal), {
      secureContext: trustContext({ identity, ...(caBundle && { ca: Buffer.from(caBundle, 'base64') }) }),
      servername,
      rejectUnauthorized: insecureSkipTLSVerify !== true,
    });
    return { socket, host: `${servername}:${port}`, path, headers };
  }
}

/** The default user for fetching documents. */
const aggregatorUser: UserInfo = { name: 'system:kube-aggregator', groups: ['system:masters'] };

/**
 * Returns the headers that identify the user. Keys of `extra` are percent-encoded, because they may contain characters
 * that header names do not allow.
 */
export function identityHeaders({ name, uid, groups, extra = {} }: UserInfo): Record<string, string | string[]> {
  const headers: Record<string, string | string[]> = { 'x-remote-user': writeHeaderText(name) };
  if (uid) headers['x-remote-uid'] = writeHeaderText(uid);
  if (groups.length > 0) headers['x-remote-group'] = groups.map(writeHeaderText);
  for (const [key, values] of Object.entries(extra)) {
    headers[`x-remote-extra-${encodeURIComponent(key.toLowerCase())}`] = values.map(writeHeaderText);
  }
  return headers;
}
