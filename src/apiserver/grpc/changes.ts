/** Encodes watch events as gRPC messages, such as `PodChange`. */
import { encodeMessage, messageWithin } from '../../api/codec/protobuf/encode.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { ChangeType } from '../../gen/trimast/call/v1/call_pb.ts';
import { ProtoWriter, varintBytes } from '../../lib/lean-grpc/index.ts';
import { sharedProtobuf, tellsTheSame } from '../http/encode.ts';
import type { WatchRecord } from '../verbs/watch.ts';
import { frameHead } from './frames.ts';

const writer = new ProtoWriter();

/** Caches the last encoded batch. Watchers of the same range are notified consecutively, so they share it. */
let last: { batch: readonly WatchRecord[]; definition: ResourceDefinition; frames: Buffer } | undefined;

/**
 * Returns the framed messages for a batch.
 *
 * @throws ApiError if the batch contains an ERROR event
 */
export function changeFrames(definition: ResourceDefinition, batch: readonly WatchRecord[]): Buffer {
  if (last?.definition === definition && tellsTheSame(last.batch, batch)) return last.frames;
  writer.begin();
  for (const event of batch) {
    const object = objectOf(definition, event);
    // The type field takes two bytes, and the tag of the object field takes one.
    writer.raw(frameHead(3 + varintBytes(object.length) + object.length));
    writer.explicitNumber(1, ChangeType[event.type as keyof typeof ChangeType]);
    writer.bytes(2, object);
  }
  last = { batch, definition, frames: Buffer.from(writer.finish()) };
  return last.frames;
}

function objectOf({ schema }: ResourceDefinition, event: WatchRecord): Uint8Array {
  if (event.type === 'ERROR') throw event.error;
  if (event.type !== 'BOOKMARK') return messageWithin(sharedProtobuf(schema, event.record));
  const annotations = event.initialEventsEnd ? { 'k8s.io/initial-events-end': 'true' } : undefined;
  return encodeMessage(schema, { metadata: { resourceVersion: String(event.revision), annotations } });
}
