/**
 * Adapts protobuf-es service descriptors to @grpc/grpc-js: service definitions for servers, typed calls for clients.
 */

import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescMethodBiDiStreaming,
  type DescMethodClientStreaming,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { checkMasterServer } from '../tls/master-server.ts';
import { withoutChannelz } from './server.ts';

type Init<M extends DescMessage> = MessageInitShape<M>;

export function methodDefinition(method: DescMethod): grpc.MethodDefinition<object, object> {
  const serialize = (schema: DescMessage) => (value: object) =>
    Buffer.from(toBinary(schema, create(schema, value as Init<DescMessage>)));
  const deserialize = (schema: DescMessage) => (bytes: Buffer) => fromBinary(schema, bytes) as object;
  return {
    path: `/${method.parent.typeName}/${method.name}`,
    requestStream: method.methodKind === 'client_streaming' || method.methodKind === 'bidi_streaming',
    responseStream: method.methodKind === 'server_streaming' || method.methodKind === 'bidi_streaming',
    requestSerialize: serialize(method.input),
    requestDeserialize: deserialize(method.input),
    responseSerialize: serialize(method.output),
    responseDeserialize: deserialize(method.output),
  };
}

/** The handlers of a service, keyed by local method name (`lastSeen` for `LastSeen`). */
export type ServiceHandlers<S extends DescService> = {
  [K in keyof S['method']]: S['method'][K] extends DescMethodUnary<infer I, infer O>
    ? grpc.handleUnaryCall<MessageShape<I>, Init<O>>
    : S['method'][K] extends DescMethodServerStreaming<infer I, infer O>
      ? grpc.handleServerStreamingCall<MessageShape<I>, Init<O>>
      : S['method'][K] extends DescMethodClientStreaming<infer I, infer O>
        ? grpc.handleClientStreamingCall<MessageShape<I>, Init<O>>
        : S['method'][K] extends DescMethodBiDiStreaming<infer I, infer O>
          ? grpc.handleBidiStreamingCall<MessageShape<I>, Init<O>>
          : never;
};

export function addService<S extends DescService>(server: grpc.Server, service: S, handlers: ServiceHandlers<S>): void {
  const definition: Record<string, grpc.MethodDefinition<object, object>> = {};
  for (const method of service.methods) definition[method.localName] = methodDefinition(method);
  server.addService(definition, handlers as unknown as grpc.UntypedServiceImplementation);
}

const targetNameOverride = 'grpc.ssl_target_name_override';
const addressPrefix = 'address--';

/**
 * grpc-js sends the address's host as the TLS server name, but RFC 6066, section 3 forbids IP addresses there, and
 * Node.js 26 rejects them. An IP address is therefore encoded as a name, which {@link dialledHost} decodes for the
 * certificate check.
 */
function withServerName(address: string, options: grpc.ClientOptions): grpc.ClientOptions {
  const host = address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  if (isIP(host) === 0 || options[targetNameOverride] !== undefined) return options;
  return { ...options, [targetNameOverride]: addressPrefix + Buffer.from(host).toString('hex') };
}

/**
 * A typed client of one service. It has its own channel, which the caller must release with {@link GrpcClient.close}.
 */
export class GrpcClient<S extends DescService> {
  readonly #client: grpc.Client;
  readonly #service: S;
  readonly #explain: () => Promise<string | undefined>;

  constructor(service: S, address: string, credentials: grpc.ChannelCredentials, options: grpc.ClientOptions = {}) {
    this.#service = service;
    this.#explain = () => explainFailure(address, credentials);
    // Resolve names again quickly, to follow a host whose address changed. By default grpc-js waits 30 s between
    // lookups.
    const patience = { 'grpc.dns_min_time_between_resolutions_ms': 1_000, ...withoutChannelz };
    this.#client = new grpc.Client(address, credentials, withServerName(address, { ...patience, ...options }));
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: Init<I>,
    options: grpc.CallOptions & { signal?: AbortSignal | undefined } = {},
  ): Promise<MessageShape<O>> {
    const definition = methodDefinition(method);
    const { signal, ...callOptions } = options;
    return new Promise((resolve, reject) => {
      const call = this.#client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        definition.responseDeserialize,
        request as object,
        new grpc.Metadata(),
        callOptions,
        (error, response) => {
          signal?.removeEventListener('abort', cancel);
          if (!error) resolve(response as MessageShape<O>);
          else if (isHandshakeFailure(error)) this.#rejectWithReason(error, reject);
          else reject(error);
        },
      );
      const cancel = () => call.cancel();
      if (signal?.aborted) cancel();
      else signal?.addEventListener('abort', cancel, { once: true });
    });
  }

  serverStream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: Init<I>,
    options: grpc.CallOptions = {},
  ): grpc.ClientReadableStream<MessageShape<O>> {
    const definition = methodDefinition(method);
    return this.#client.makeServerStreamRequest(
      definition.path,
      definition.requestSerialize,
      definition.responseDeserialize,
      request as object,
      options,
    ) as unknown as grpc.ClientReadableStream<MessageShape<O>>;
  }

  bidiStream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O>,
    options: grpc.CallOptions = {},
  ): grpc.ClientDuplexStream<Init<I>, MessageShape<O>> {
    const definition = methodDefinition(method);
    return this.#client.makeBidiStreamRequest(
      definition.path,
      definition.requestSerialize,
      definition.responseDeserialize,
      options,
    ) as unknown as grpc.ClientDuplexStream<Init<I>, MessageShape<O>>;
  }

  get service(): S {
    return this.#service;
  }

  /** The channel's state. Reading it does not start a connection attempt. */
  get state(): grpc.connectivityState {
    return this.#client.getChannel().getConnectivityState(false);
  }

  /**
   * Resolves when the channel is connected.
   *
   * @throws Error on timeout. If a diagnostic connection finds a certificate problem, the message explains it.
   */
  ready(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#client.waitForReady(Date.now() + timeoutMs, (error) => {
        if (!error) resolve();
        // If the channel is still connecting, rejects without opening a diagnostic connection: nothing has failed yet,
        // and it would cost a busy server another handshake.
        else if (this.state === grpc.connectivityState.CONNECTING) reject(error);
        else this.#rejectWithReason(error, reject);
      });
    });
  }

  #rejectWithReason(error: Error, reject: (error: Error) => void): void {
    const tell = (reason: string | undefined) => {
      if (reason !== undefined) Object.assign(error, { message: reason, details: reason });
      reject(error);
    };
    this.#explain().then(tell, () => tell(undefined));
  }

  close(): void {
    this.#client.close();
  }
}

/**
 * Whether gRPC could not establish a connection although it reports no network error such as ECONNREFUSED. The likely
 * cause is then the TLS handshake.
 */
function isHandshakeFailure({ code, details }: grpc.ServiceError): boolean {
  if (code !== grpc.status.UNAVAILABLE) return false;
  return !/ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|ETIMEDOUT|ENOTFOUND/.test(details) && /No connection/.test(details);
}

/** The client identity behind each credentials object, used to diagnose connection failures. */
const identities = new WeakMap<grpc.ChannelCredentials, () => ClientIdentity>();

interface ClientIdentity {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** Lets {@link GrpcClient} report which certificate caused a connection failure. */
export function explainWith(credentials: grpc.ChannelCredentials, identity: () => ClientIdentity): void {
  identities.set(credentials, identity);
}

async function explainFailure(address: string, credentials: grpc.ChannelCredentials): Promise<string | undefined> {
  const identity = identities.get(credentials);
  if (!identity) return undefined;
  const { explainConnection } = await import('../tls/explain-connection.ts');
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return explainConnection({ host, port: Number(address.slice(colon + 1)), ...identity() });
}

export interface TlsFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Returns client credentials for mutual TLS, read from PEM files. The server's certificate must be valid for the host
 * or IP address that {@link GrpcClient} was given.
 */
export function clientCredentials(tls: TlsFiles): grpc.ChannelCredentials {
  const [ca, key, cert] = [readFileSync(tls.caFile), readFileSync(tls.keyFile), readFileSync(tls.certFile)];
  const credentials = grpc.credentials.createSsl(ca, key, cert, { checkServerIdentity: checkDialledIdentity });
  explainWith(credentials, () => ({ ca, cert, key }));
  return credentials;
}

/** Checks that the server's certificate names the host or IP address that {@link GrpcClient} dialed. */
export const checkDialledIdentity: NonNullable<grpc.VerifyOptions['checkServerIdentity']> = (name, certificate) =>
  checkServerIdentity(dialledHost(name), certificate);

/** Like {@link checkDialledIdentity}, and also requires the server to be a master. */
export const checkMasterIdentity: typeof checkDialledIdentity = (name, certificate) =>
  checkMasterServer(dialledHost(name), certificate);

function dialledHost(name: string): string {
  return name.startsWith(addressPrefix) ? Buffer.from(name.slice(addressPrefix.length), 'hex').toString() : name;
}

/**
 * Returns server credentials for mutual TLS. A client without a certificate signed by the CA in `caFile` is refused at
 * the handshake.
 */
export function serverCredentials(tls: TlsFiles): grpc.ServerCredentials {
  return grpc.ServerCredentials.createSsl(
    readFileSync(tls.caFile),
    [{ cert_chain: readFileSync(tls.certFile), private_key: readFileSync(tls.keyFile) }],
    true,
  );
}

/** The part of every grpc-js server call that {@link peerSubject} reads. */
type AuthenticatedCall = Pick<grpc.ServerUnaryCall<unknown, unknown>, 'getAuthContext'>;

/**
 * Returns the common name and organizations of the caller's certificate. It does not verify the certificate, so use it
 * only on a server that requires a valid one.
 */
export function peerSubject(call: AuthenticatedCall): { commonName: string; organizations: string[] } {
  const subject = call.getAuthContext()?.sslPeerCertificate?.subject as
    | { CN?: string; O?: string | string[] }
    | undefined;
  const organizations = subject?.O === undefined ? [] : Array.isArray(subject.O) ? subject.O : [subject.O];
  return { commonName: subject?.CN ?? '', organizations };
}
