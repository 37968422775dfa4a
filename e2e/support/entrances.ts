/** Helpers for single calls to a local cluster's ports with any credential, and for enabling its audit log. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Cluster, Member } from './cluster.ts';

export interface Credential {
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface HttpCall extends Credential {
  readonly method?: string;
  readonly body?: string | undefined;
}

export interface GrpcResult {
  /**
   * The gRPC status code. Undefined if response data arrived first, or if the call failed or closed without a status.
   */
  readonly status: number | undefined;
  readonly message: string;
  readonly isClosed: boolean;
  /** The first chunk of response data. */
  readonly data?: Buffer;
}

export const ownPage = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' };

/**
 * Writes an audit policy to `folder`, and returns the `up` flags that make the masters log request metadata to
 * `audit.log` there.
 */
export function auditFlags(folder: string): string[] {
  const policy = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nomitStages: [RequestReceived]\nrules: [{level: Metadata}]';
  writeFileSync(join(folder, 'policy.yaml'), policy);
  const config = join(folder, 'api.json');
  writeFileSync(config, JSON.stringify({ audit: { policyFile: 'policy.yaml', log: { path: 'audit.log' } } }));
  return ['--apiserver-config', config];
}

export function credentialOfKubeconfig(file: string): Required<Pick<Credential, 'cert' | 'key'>> {
  const field = (name: string) =>
    Buffer.from(readFileSync(file, 'utf8').split(`${name}: `)[1]!.split('\n')[0]!, 'base64');
  return { cert: field('client-certificate-data'), key: field('client-key-data') };
}

export class Entrances {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  pki(file: string): Buffer {
    return readFileSync(join(this.#cluster.dir, 'pki', file));
  }

  identity(name: string): Credential {
    return { cert: this.pki(`${name}.crt`), key: this.pki(`${name}.key`) };
  }

  /** Resolves when the response headers arrive. `port` is a key of the member's `ports`. */
  async open({ address, ports }: Member, port: string, path: string, call: HttpCall): Promise<IncomingMessage> {
    const { body, ...options } = call;
    const outgoing = request({
      host: address,
      port: ports[port],
      path,
      ca: this.pki('ca.crt'),
      agent: false,
      ...options,
    });
    const [response] = await once(outgoing.end(body), 'response');
    outgoing.on('error', () => undefined);
    return response;
  }

  async ask(member: Member, port: string, path: string, call: HttpCall) {
    const response = await this.open(member, port, path, call);
    return { code: response.statusCode!, headers: response.headers, text: await text(response) };
  }

  /** Sends one gRPC message. Resolves at the first response data, at the status, or when the connection closes. */
  grpc(
    { address, ports }: Member,
    port: string,
    path: string,
    message: Uint8Array,
    as: Credential,
  ): Promise<GrpcResult> {
    const { headers, ...tls } = as;
    const session = connect(`https://${address}:${ports[port]}`, { ca: this.pki('ca.crt'), ...tls });
    return new Promise<GrpcResult>((resolve) => {
      const onClosed = (error?: Error) => resolve({ status: undefined, message: error?.message ?? '', isClosed: true });
      const onStatus = ({ 'grpc-status': status, 'grpc-message': said = '' }: IncomingHttpHeaders) => {
        if (status) resolve({ status: Number(status), message: decodeURIComponent(String(said)), isClosed: false });
      };
      session.on('error', onClosed);
      const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
      const stream = session.request({ ...head, ...headers });
      stream.on('error', onClosed).on('close', onClosed).on('response', onStatus).on('trailers', onStatus);
      stream.on('data', (data: Buffer) => resolve({ status: undefined, message: '', isClosed: false, data }));
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(message.length, 1);
      stream.end(Buffer.concat([prefix, message]));
    }).finally(() => session.destroy());
  }
}
