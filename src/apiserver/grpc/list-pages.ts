/**
 * Splits an encoded Kubernetes list between its items, so that the messages fit the default size limit of stock gRPC
 * clients. The items are not decoded.
 */
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { maxPageBytes, splitByBytes } from '../../api/grpc-pages.ts';

const itemsField = 2;

/** Yields the list in one or more messages, each of which repeats the list's metadata. */
export function* listMessages(list: Uint8Array): Generator<Uint8Array> {
  if (list.length <= maxPageBytes) return yield list;
  const metadata: Uint8Array[] = [];
  const items: Uint8Array[] = [];
  const reader = new BinaryReader(list);
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const [field, wireType] = reader.tag();
    reader.skip(wireType, field);
    (field === itemsField ? items : metadata).push(list.subarray(start, reader.pos));
  }
  for (const group of splitByBytes(items, (item) => item.length)) yield Buffer.concat([...metadata, ...group]);
}
