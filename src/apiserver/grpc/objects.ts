/**
 * Converts between gRPC messages and Kubernetes' protobuf bodies, which wrap the same message in an envelope that names
 * its kind.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { varintBytes } from '../../lib/lean-grpc/index.ts';

const magic = Buffer.from('k8s\0', 'latin1');
const nothing = new Uint8Array();

export interface ObjectName {
  readonly namespace: string;
  readonly name: string;
}

export function inEnvelope(apiVersion: string, kind: string, object: Uint8Array): Buffer {
  const head = headOf(apiVersion, kind);
  const lengthBytes = varintBytes(object.length);
  const envelope = Buffer.allocUnsafe(head.length + lengthBytes + object.length);
  envelope.set(head);
  let at = head.length;
  for (let rest = object.length; at < head.length + lengthBytes; rest >>>= 7)
    envelope[at++] = rest >= 0x80 ? (rest & 0x7f) | 0x80 : rest;
  envelope.set(object, at);
  return envelope;
}

/** Caches, per kind, the envelope bytes that precede the object's length. */
const heads = new Map<string, Buffer>();

function headOf(apiVersion: string, kind: string): Buffer {
  const key = `${apiVersion} ${kind}`;
  let head = heads.get(key);
  if (!head) {
    const type = new BinaryWriter().tag(1, WireType.LengthDelimited).string(apiVersion);
    type.tag(2, WireType.LengthDelimited).string(kind);
    const start = new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(type.finish());
    head = Buffer.concat([magic, start.tag(2, WireType.LengthDelimited).finish()]);
    heads.set(key, head);
  }
  return head;
}

export function withoutEnvelope(body: Uint8Array): Uint8Array {
  return fieldOf(body.subarray(magic.length), 2);
}

/**
 * Reads the name and namespace from the metadata, which is field 1 of every kind.
 *
 * @throws Error if the message is malformed
 */
export function nameOf(object: Uint8Array): ObjectName {
  const metadata = fieldOf(object, 1);
  return { name: textOf(metadata, 1), namespace: textOf(metadata, 3) };
}

/** Returns a list's continue token, which is empty on the last page. */
export function continueOf(list: Uint8Array): string {
  return textOf(fieldOf(list, 1), 3);
}

export function message(number: number, bytes: Uint8Array): Uint8Array {
  return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(bytes).finish();
}

function textOf(bytes: Uint8Array, number: number): string {
  return Buffer.from(fieldOf(bytes, number)).toString('utf8');
}

/** Returns the raw bytes of the last length-delimited field with this number, or an empty array if there is none. */
function fieldOf(bytes: Uint8Array, number: number): Uint8Array {
  const reader = new BinaryReader(bytes);
  let found: Uint8Array = nothing;
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (field === number && wireType === WireType.LengthDelimited) found = reader.bytes();
    else reader.skip(wireType, field);
  }
  return found;
}
