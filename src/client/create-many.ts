/**
 * Creates many objects over one stream (`CreateMany...` in docs/integrate/grpc.md), which costs the server much less
 * than one request each. Responses arrive in order, so the client always knows which objects have an unknown outcome.
 */
import { type ClientHttp2Stream, connect, constants } from 'node:http2';
import { encodeMessage } from '../api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../api/codec/protobuf/messages.ts';
import { pluralOf, serviceOf } from '../api/grpc-names.ts';
import { decodeBySchema } from '../api/schema/decode.ts';
import { builtInSchemas } from '../api/schema/schema.ts';
import { ApiError, isReason, type Status } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { grpcStatus, ProtoReader } from '../lib/lean-grpc/index.ts';
import { withCredentials } from './credentials/authenticate.ts';
import type { Credentials } from './credentials/source.ts';
import type { ClusterAccess } from './kubeconfig.ts';
import type { CreatedObject } from './package/types.ts';

/** The stream fails after this long without activity. */
const silentMs = 60_000;
/**
 * The limit of objects in flight, which is higher than the server's own concurrency. If the connection is lost, the
 * outcome of the objects in flight is unknown.
 */
const maxUnanswered = 512;
const headBytes = 5;
/** The status reasons of a server that currently cannot write. */
const outages: ReadonlySet<string> = new Set(['ServiceUnavailable', 'ServerTimeout', 'Timeout']);

export type Creation = PromiseSettledResult<CreatedObject>;

/** Describes the gRPC stream that creates objects of one kind. */
export interface CreateStream {
  readonly path: string;
  readonly apiVersion: string;
  readonly kind: string;
  readonly message: string;
}

/** Returns undefined for kinds without a protobuf message, such as custom resources. */
export function createStreamOf(
  { resource }: GroupVersionResource,
  { apiVersion = '', kind = '' }: TypedObject,
): CreateStream | undefined {
  const message = builtInSchemas().definitionOfKind(apiVersion, kind);
  if (!message || !hasProtobufForm(message)) return undefined;
  return { path: `/${serviceOf(message)}/CreateMany${pluralOf({ kind, resource })}`, apiVersion, kind, message };
}

/**
 * Encodes the object as protobuf. Returns undefined if it has another kind or values of the wrong type; the caller then
 * sends it in a separate request to get the server's error.
 */
export function messageOf({ apiVersion, kind, message }: CreateStream, object: TypedObject): Buffer | undefined {
  if (object?.apiVersion !== apiVersion || object.kind !== kind) return undefined;
  try {
    return encodeMessage(message, decodeBySchema(builtInSchemas(), message, object).value);
  } catch {
    return undefined;
  }
}

/**
 * Resolves to the results of a prefix of `objects`. That is all of them, unless the stream closes early or an object
 * cannot be encoded. Objects after the prefix were not created. Resolves to undefined if the server has no such
 * streams.
 * @throws ApiError ServiceUnavailable if the server processed no object
 */
export async function createMany(
  access: ClusterAccess,
  kind: CreateStream,
  objects: readonly TypedObject[],
  userAgent: string,
): Promise<Creation[] | undefined> {
  return withCredentials(access, undefined, (credentials) =>
    createOnStream(access, credentials, kind, objects, userAgent),
  );
}

async function createOnStream(
  { server, ca, serverName, insecureSkipVerify }: ClusterAccess,
  { cert, key, token }: Credentials,
  kind: CreateStream,
  objects: readonly TypedObject[],
  userAgent: string,
): Promise<Creation[] | undefined> {
  const session = connect(server, {
    ...{ ca, cert, key, rejectUnauthorized: insecureSkipVerify !== true },
    ...(serverName && { servername: serverName }),
  });
  // Ignores session errors, because the stream reports the same error.
  session.on('error', () => undefined);
  try {
    const stream = session.request({
      ...{ ':method': 'POST', ':path': kind.path, 'content-type': 'application/grpc', te: 'trailers' },
      ...{ 'user-agent': userAgent, ...(token && { authorization: `Bearer ${token}` }) },
    });
    const created = await new Creating(stream, kind, objects).outcome();
    // If every result is an Unauthorized rejection, throws that error. Nothing was created, so the request can be
    // repeated with new credentials.
    const reasons = (created ?? []).map((one): unknown => one.status === 'rejected' && one.reason);
    if (reasons.length > 0 && reasons.every((reason) => isReason(reason, 'Unauthorized'))) throw reasons[0];
    return created;
  } finally {
    session.close();
  }
}

class Creating {
  readonly #stream: ClientHttp2Stream;
  readonly #kind: CreateStream;
  readonly #objects: readonly TypedObject[];
  readonly #created: Creation[] = [];
  #sent = 0;
  #hasBegun = false;
  #rest: Buffer = Buffer.alloc(0);
  #status: string | undefined;
  #isKnown = true;
  /**
   * Set when the server cannot write, for example without quorum, or has stopped responding. No more objects are sent,
   * because each would time out.
   */
  #outage: Error | undefined;
  #error: Error | undefined;

  constructor(stream: ClientHttp2Stream, kind: CreateStream, objects: readonly TypedObject[]) {
    this.#stream = stream;
    this.#kind = kind;
    this.#objects = objects;
    stream.setTimeout(silentMs, () => {
      this.#outage = new ApiError('ServiceUnavailable', `no answer within ${silentMs} ms`);
      stream.destroy(this.#outage);
    });
    stream.on('error', (error) => (this.#error = error));
    stream.once('ready', () => (this.#hasBegun = true));
    stream.on('response', (headers) => {
      this.#isKnown = headers[':status'] === 200;
      this.#status = headers['grpc-status'] as string | undefined;
    });
    stream.on('trailers', (trailers) => (this.#status = trailers['grpc-status'] as string | undefined));
    stream.on('data', (chunk: Buffer) => this.#take(chunk));
    stream.on('drain', () => this.#send());
    this.#send();
  }

  async outcome(): Promise<Creation[] | undefined> {
    await new Promise((resolve) => this.#stream.once('close', resolve));
    const created = this.#created;
    const status = this.#status === undefined ? undefined : Number(this.#status);
    if (!this.#isKnown || status === grpcStatus.unimplemented || speaksNoHttp2(this.#error)) return undefined;
    // If the server sent a final status or refused the stream, or the stream never opened, the objects without a
    // response were not created. Otherwise their outcome is unknown, so they are reported as failed and are not sent
    // again.
    const isTold = status !== undefined || this.#stream.rstCode === constants.NGHTTP2_REFUSED_STREAM;
    const reason = new ApiError(
      'ServiceUnavailable',
      `the bulk create stream closed early: ${this.#error?.message ?? `status ${status}`}`,
      undefined,
      { cause: this.#error },
    );
    if (this.#hasBegun && !isTold) while (created.length < this.#sent) created.push({ status: 'rejected', reason });
    while (this.#outage && created.length < this.#objects.length)
      created.push({ status: 'rejected', reason: this.#outage });
    if (created.length === 0) throw reason;
    return created;
  }

  #send(): void {
    const { writableEnded } = this.#stream;
    while (!writableEnded && !this.#stream.writableNeedDrain && this.#sent < this.#created.length + maxUnanswered) {
      const next = this.#objects[this.#sent];
      const object = next && !this.#outage && messageOf(this.#kind, next);
      if (!object) return void this.#stream.end();
      const frame = Buffer.allocUnsafe(headBytes + object.length);
      frame[0] = 0;
      frame.writeUInt32BE(object.length, 1);
      frame.set(object, headBytes);
      this.#sent++;
      this.#stream.write(frame);
    }
  }

  #take(chunk: Buffer): void {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (rest.length >= headBytes) {
      const end = headBytes + rest.readUInt32BE(1);
      if (rest.length < end) break;
      const creation = creationOf(rest.subarray(headBytes, end));
      this.#created.push(creation);
      if (creation.status === 'rejected' && outages.has(creation.reason.reason)) this.#outage ??= creation.reason;
      rest = rest.subarray(end);
    }
    this.#rest = rest;
    this.#send();
  }
}

/** Whether the server refused HTTP/2, as an HTTP/1.1 proxy does. */
function speaksNoHttp2(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause)
    if ((cause as NodeJS.ErrnoException).code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL') return true;
  return false;
}

/** Decodes a `trimast.call.v1.Created` message. */
function creationOf(answer: Buffer): Creation {
  const texts: string[] = [];
  const reader = new ProtoReader(answer);
  while (reader.next()) {
    if (reader.field === 6) return { status: 'rejected', reason: failureOf(reader.bytes()) };
    if (reader.field <= 4) texts[reader.field] = reader.bytes().toString();
    else reader.skip();
  }
  const [, name = '', namespace, uid = '', resourceVersion = ''] = texts;
  return { status: 'fulfilled', value: { name, namespace, uid, resourceVersion } };
}

function failureOf(failure: Buffer): ApiError {
  const reader = new ProtoReader(failure);
  while (reader.next()) {
    if (reader.field === 3) return ApiError.fromStatus(JSON.parse(reader.bytes().toString()) as Status);
    reader.skip();
  }
  return new ApiError('InternalError', 'the server reported a failure without a status');
}
