/**
 * Builds and splits HTTP/2 messages without a REST or gRPC client library, so that the client uses little CPU and every
 * `Form` sends the same protobuf encoding of an object.
 */
import { encodeAs } from '../../src/api/codec/protobuf/encode.ts';

/**
 * `rest` is REST with protobuf. `call` is typed gRPC with one call per object. `together` is typed gRPC with streamed
 * creates and batched events.
 */
export type Form = 'rest' | 'call' | 'together';

export interface Asked {
  readonly method: string;
  readonly path: string;
  readonly call: string;
}

export function headOf(form: Form, { method, path, call }: Asked): Record<string, string> {
  if (form !== 'rest')
    return {
      ':method': 'POST',
      ':path': call,
      'content-type': 'application/grpc',
      te: 'trailers',
      'user-agent': 'bench/1.0',
    };
  const type = 'application/vnd.kubernetes.protobuf';
  const accept = path.includes('watch=') ? `${type};stream=watch` : type;
  const content = method === 'POST' ? { 'content-type': type } : {};
  return { ':method': method, ':path': path, accept, ...content, 'user-agent': 'bench/1.0' };
}

export function bodyOf(form: Form, run: string, number: number): Buffer {
  const object = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `of-${run}-${number}`, namespace: 'default', labels: { run } },
    data: { color: 'green', size: 'large' },
  };
  const body = encodeAs('io.k8s.api.core.v1.ConfigMap', object);
  return form === 'rest' ? body : frame(withoutEnvelope(body));
}

/** Extracts the object, which is the second field of the envelope after the four bytes `k8s\0`. */
function withoutEnvelope(body: Buffer): Buffer {
  const typeLength = body[5]!;
  let at = 6 + typeLength + 1;
  while (body[at]! & 0x80) at++;
  return body.subarray(at + 1, body.length - trailing(body, at + 1));
}

/** Returns the number of bytes after the object. The envelope may end with two empty strings. */
function trailing(body: Buffer, from: number): number {
  let at = 6 + body[5]! + 1;
  let length = 0;
  for (let shift = 0; at < from; at++, shift += 7) length |= (body[at]! & 0x7f) << shift;
  return body.length - from - length;
}

export function frame(message: Buffer): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Encodes a string or message field. The value must be shorter than 128 bytes. */
export function field(number: number, value: string | Buffer): Buffer {
  return Buffer.concat([Buffer.from([(number << 3) | 2, value.length]), Buffer.from(value as string)]);
}

/**
 * Splits a stream into messages and calls `onPiece` for each. A REST message starts with a four-byte length; gRPC has a
 * flag byte before that.
 */
export function piecesOf(form: Form, onPiece: (piece: Buffer) => void): (chunk: Buffer) => void {
  const lead = form === 'rest' ? 0 : 1;
  let rest: Buffer = Buffer.alloc(0);
  return (chunk) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= lead + 4) {
      const end = lead + 4 + rest.readUInt32BE(lead);
      if (rest.length < end) break;
      onPiece(rest.subarray(lead + 4, end));
      rest = rest.subarray(end);
    }
  };
}
