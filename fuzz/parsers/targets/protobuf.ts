/**
 * Fuzzes Trimast's own protobuf readers: Kubernetes objects, requests to the etcd and KV APIs, and batches of Raft
 * messages.
 */
import { decodeProtobuf, ProtobufError } from '../../../src/api/codec/protobuf/decode.ts';
import { encodeProtobuf } from '../../../src/api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../../../src/api/codec/protobuf/messages.ts';
import { createKindRegistry } from '../../../src/api/registry.ts';
import { builtInSchemas } from '../../../src/api/schema/schema.ts';
import { apiVersionOf } from '../../../src/api/types.ts';
import { readDelete, readPut, readRange, readTransaction, readWatchCommand } from '../../../src/grpc-api/etcd/codec.ts';
import { readCalls } from '../../../src/grpc-api/kv/codec.ts';
import { GrpcError, ProtoReader } from '../../../src/lib/lean-grpc/index.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { EntryCorruptError } from '../../../src/raft/entry-codec.ts';
import { decodeBatch, encodeBatch } from '../../../src/raft/transport/batch-codec.ts';
import { fittingValue, type Json, typedObject } from '../../second-opinion/objects.ts';
import { damage, randomBytes, times } from '../bytes.ts';
import type { Target } from '../types.ts';

const schemas = builtInSchemas();
const definitions = createKindRegistry().definitions.filter(({ schema }) => hasProtobufForm(schema));

function varint(value: number): Buffer {
  const bytes: number[] = [];
  for (; value >= 0x80; value = Math.floor(value / 0x80)) bytes.push((value % 0x80) | 0x80);
  return Buffer.from([...bytes, value]);
}

const nested = (field: number, bytes: Buffer) => Buffer.concat([varint(field * 8 + 2), varint(bytes.length), bytes]);

/** Generates well-formed fields with low field numbers, which a schema is likely to define. */
function anyMessage(prng: Prng, depth = 0): Buffer {
  const field = () => {
    const number = prng.chance(0.7) ? prng.integer(1, 4) : prng.integer(1, 14);
    const kind = prng.integer(0, depth > 3 ? 1 : 3);
    if (kind > 0) return nested(number, kind === 1 ? randomBytes(prng, 24) : anyMessage(prng, depth + 1));
    return Buffer.concat([varint(number * 8), varint(prng.pick([0, 1, 2, 3, 300, 2 ** 31, 2 ** 53, 2 ** 63]))]);
  };
  return Buffer.concat(times(prng.integer(0, 4), field));
}

/** Generates messages or groups that are nested deeply enough to overflow the stack of a recursive reader. */
function deepMessage(prng: Prng): Buffer {
  if (prng.chance(0.2)) return Buffer.alloc(100_000, prng.integer(1, 15) * 8 + 3);
  const fields = [prng.integer(1, 4), prng.integer(1, 4)];
  const heads: Buffer[] = [];
  for (let length = 0; heads.length < 20_000; length += heads.at(-1)!.length)
    heads.push(Buffer.concat([varint(fields[heads.length % 2]! * 8 + 2), varint(length)]));
  return Buffer.concat(heads.reverse());
}

const message = (prng: Prng) => (prng.chance(0.001) ? deepMessage(prng) : anyMessage(prng));

function kubernetesBody(prng: Prng): Buffer {
  const definition = prng.pick(definitions);
  const head = { apiVersion: apiVersionOf(definition), kind: definition.kind };
  const fields = fittingValue(prng, { $ref: definition.schema }, { likely: 0.3 }) as Json;
  if (prng.chance(0.7)) return encodeProtobuf(schemas, typedObject({ ...fields, ...head }));
  const type = Buffer.concat([nested(1, Buffer.from(head.apiVersion)), nested(2, Buffer.from(head.kind))]);
  return Buffer.concat([Buffer.from('k8s\0'), nested(1, type), nested(2, message(prng))]);
}

function raftBatch(prng: Prng): Uint8Array {
  let index = prng.integer(1, 1_000);
  const entry = () =>
    ({ index: index++, term: 3, kind: 'command', origin: 1, sequence: index, command: randomBytes(prng, 40) }) as const;
  const entries = times(prng.integer(1, 4), entry);
  const rest = { logTerm: 3, commit: 1, reject: false, rejectHint: 0, context: 0, force: false, snapshot: undefined };
  const messages = [{ type: 'append', from: 1, to: 2, term: 3, index: 1, entries, ...rest } as const];
  return encodeBatch({ messages, forwards: [{ term: 3, origin: 1, attempt: 1, proposals: entries }], refusals: [] });
}

const generators: Readonly<Record<string, (prng: Prng) => Uint8Array>> = {
  kubernetes: kubernetesBody,
  raft: (prng) => (prng.chance(0.5) ? raftBatch(prng) : message(prng)),
};

const readers: Readonly<Record<string, (bytes: Buffer) => unknown>> = {
  kubernetes: (bytes) => decodeProtobuf(schemas, bytes),
  range: (bytes) => readRange(new ProtoReader(bytes)),
  put: (bytes) => readPut(new ProtoReader(bytes)),
  delete: (bytes) => readDelete(new ProtoReader(bytes)),
  transaction: (bytes) => readTransaction(new ProtoReader(bytes), 128),
  watch: readWatchCommand,
  kv: (bytes) => readCalls(bytes, () => undefined),
  raft: (bytes) => decodeBatch(bytes, 1, 2),
};

export const target: Target = (prng) => {
  const name = prng.chance(0.3) ? 'kubernetes' : prng.pick(Object.keys(readers));
  const bytes = damage(prng, (generators[name] ?? message)(prng));
  try {
    readers[name]!(bytes);
    return `${name} accepted`;
  } catch (error) {
    if (error instanceof ProtobufError || error instanceof GrpcError) return `${name} refused`;
    // The Raft port handles these errors by closing the stream: corrupt entries, or a configuration that is not valid
    // JSON.
    if (name === 'raft' && (error instanceof EntryCorruptError || error instanceof SyntaxError)) return 'raft refused';
    throw error;
  }
};
