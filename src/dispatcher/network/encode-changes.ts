/**
 * Encodes the changes in network stream responses. Most changes go to many agents, so their encoded bytes are cached
 * and copied into each message.
 */
import { create, type MessageInitShape, toBinary, type UnknownField } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type Assignment, AssignmentSchema } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { type WatchNetworkResponse, WatchNetworkResponseSchema } from '../../gen/trimast/network/v1/network_pb.ts';
import { GenerationalCache } from '../../lib/cache/generational-cache.ts';

export type Change = Pick<Assignment, 'action' | 'resource' | 'namespace' | 'name'> & { object?: Uint8Array };

const cacheBytes = 4 << 20;
const entryOverheadBytes = 400;
const changesField = WatchNetworkResponseSchema.field.changes.number;

/** Keyed by the object's JSON bytes, or by the item name for a removal. */
const encoded = new GenerationalCache<Uint8Array | string, UnknownField>(cacheBytes);

/**
 * Builds a response that may only be serialized: the encoded changes are attached as unknown fields, which are written
 * verbatim.
 */
export function withChanges(
  response: MessageInitShape<typeof WatchNetworkResponseSchema>,
  changes: readonly Change[],
): WatchNetworkResponse {
  const message = create(WatchNetworkResponseSchema, response);
  message.$unknown = changes.map(encode);
  return message;
}

function encode(change: Change): UnknownField {
  const key = change.object ?? `${change.resource}/${change.namespace}/${change.name}`;
  let field = encoded.get(key);
  if (!field) {
    const data = new BinaryWriter().bytes(toBinary(AssignmentSchema, create(AssignmentSchema, change))).finish();
    field = { no: changesField, wireType: WireType.LengthDelimited, data };
    encoded.set(key, field, 2 * data.length + entryOverheadBytes);
  }
  return field;
}
