/**
 * The HTTPS client for webhooks. It keeps connections alive, with one pool per endpoint and CA. A Service is reached
 * through one of its endpoints, whose certificate must be valid for NAME.NAMESPACE.svc.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebhookClientConfig } from '../../../api/generated/types/admissionregistration-v1.ts';
import { bodyOf, cleanPath, OutgoingClient } from '../../../lib/outgoing/index.ts';

/** The maximum number of connection pools. The least recently used pool is evicted. */
const maxClients = 500;
/** A larger response is rejected. */
const maxResponseBytes = 16 * 1024 * 1024;

/** Connects to a ready endpoint of a Service's port. Rejects with an Error that gives the reason. */
export type ConnectService = (
  service: { readonly namespace: string; readonly name: string; readonly port: number },
  signal?: AbortSignal,
) => Promise<Duplex>;

export interface ServiceEndpoint {
  /** Identifies the backend, so that each backend gets its own connection pool. */
  readonly id: string;
  connect(signal?: AbortSignal): Promise<Duplex>;
}

/** Chooses one of the ready endpoints. Rejects as `ConnectService` does. */
export type ResolveService = (service: Parameters<ConnectService>[0]) => Promise<ServiceEndpoint>;

export interface WebhookCall {
  readonly clientConfig: WebhookClientConfig;
  readonly body: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

interface Place {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly service?: { readonly namespace: string; readonly name: string; readonly port: number } | undefined;
}

export class WebhookClient {
  readonly #resolve: ResolveService;
  readonly #clients = new Map<string, OutgoingClient>();

  /**
   * With `resolve`, calls are spread over the endpoints, and never reuse a connection to a pod that has left the
   * Service.
   */
  constructor(connectService: ConnectService, resolve?: ResolveService) {
    this.#resolve = resolve ?? (async (service) => ({ id: '', connect: (signal) => connectService(service, signal) }));
  }

  /**
   * Returns the parsed JSON response.
   *
   * @throws Error, in the form `Post "URL": reason` if the webhook is unreachable or times out
   */
  async post({ clientConfig, body, timeoutMs, signal }: WebhookCall): Promise<unknown> {
    const place = placeOf(clientConfig);
    const url = new URL(`https://${place.host}:${place.port}`);
    url.pathname = place.path;
    url.search = `?timeout=${Math.ceil(timeoutMs / 1000)}s`;
    const timeout = AbortSignal.timeout(timeoutMs);
    const either = signal ? AbortSignal.any([signal, timeout]) : timeout;
    try {
      const endpoint = place.service && (await this.#resolve(place.service));
      const client = this.#clientOf(place, endpoint, clientConfig.caBundle);
      const answer = await client.send({ method: 'POST', url, headers, body: Buffer.from(body), signal: either });
      return await readAnswer(answer);
    } catch (error) {
      if (error instanceof RefusedAnswer) throw error;
      const why = timeout.aborted ? 'context deadline exceeded' : reasonOf(error as NodeJS.ErrnoException, place);
      const shown = `https://${place.host}:${place.port}${place.path}${url.search}`;
      throw new Error(`Post "${shown}": ${why}`, { cause: error });
    }
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  #clientOf(place: Place, endpoint: ServiceEndpoint | undefined, caBundle: string | undefined): OutgoingClient {
    const key = `${place.host}:${place.port} ${endpoint?.id ?? ''} ${caBundle ?? ''}`;
    const client = this.#clients.get(key) ?? this.#makeClient(endpoint, caBundle);
    this.#clients.delete(key);
    this.#clients.set(key, client);
    for (const [oldest, unused] of this.#clients) {
      if (this.#clients.size <= maxClients) break;
      this.#clients.delete(oldest);
      unused.close();
    }
    return client;
  }

  #makeClient(endpoint: ServiceEndpoint | undefined, caBundle: string | undefined): OutgoingClient {
    return new OutgoingClient({
      ...(caBundle && { ca: Buffer.from(caBundle, 'base64').toString() }),
      ...(endpoint && { connect: endpoint.connect }),
    });
  }
}

const headers = {
  'content-type': 'application/json',
  accept: 'application/json, */*',
  'user-agent': 'trimast-admission',
};

/** The webhook's response or configuration is unusable. The message is passed on without the `Post "URL"` prefix. */
class RefusedAnswer extends Error {}

function placeOf({ url, service }: WebhookClientConfig): Place {
  if (service) {
    const { name, namespace, port = 443, path } = service;
    return { host: `${name}.${namespace}.svc`, port, path: cleanPath(path ?? ''), service: { name, namespace, port } };
  }
  if (!url) throw new RefusedAnswer('webhook configuration must have either service or URL');
  const parsed = new URL(url);
  return { host: parsed.hostname, port: Number(parsed.port || 443), path: cleanPath(parsed.pathname) };
}

/**
 * Describes common connection errors in the wording of Go's network library, because users search for those messages.
 */
function reasonOf({ code, message }: NodeJS.ErrnoException, { host, port }: Place): string {
  const at = `${host}:${port}`;
  switch (code) {
    case 'ECONNREFUSED':
      return `dial tcp ${at}: connect: connection refused`;
    case 'EHOSTUNREACH':
      return `dial tcp ${at}: connect: no route to host`;
    case 'ENOTFOUND':
      return `dial tcp: lookup ${host}: no such host`;
    case 'ECONNRESET':
      return `read tcp ${at}: connection reset by peer`;
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `tls: failed to verify certificate: x509: certificate is not valid for ${host}: ${message}`;
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
      return 'tls: failed to verify certificate: x509: certificate signed by unknown authority';
    case 'CERT_HAS_EXPIRED':
      return 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid';
    default:
      return message;
  }
}

async function readAnswer(answer: IncomingMessage): Promise<unknown> {
  const text = (await bodyOf(answer, maxResponseBytes)).toString();
  const status = answer.statusCode ?? 0;
  if (status < 200 || status > 299) throw new RefusedAnswer(refusal(status, text));
  try {
    return JSON.parse(text);
  } catch {
    throw new RefusedAnswer(`couldn't get version/kind; json parse error: ${text.slice(0, 200)}`);
  }
}

/** Uses the wording of the Kubernetes API server. */
function refusal(status: number, text: string): string {
  if (status === 404) return 'the server could not find the requested resource';
  if (status >= 500) {
    return `an error on the server (${JSON.stringify(text.trim().slice(0, 2000) || 'unknown')}) has prevented the request from succeeding`;
  }
  return `the server rejected our request for an unknown reason: HTTP ${status}: ${text.trim().slice(0, 500)}`;
}
