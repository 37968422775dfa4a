import { BinaryReader } from '@bufbuild/protobuf/wire';
import { expect, test } from 'vitest';
import { MetricsRegistry } from './registry.ts';

/** The values of one field of a message. */
function fields<T>(bytes: Uint8Array, wanted: number, read: (reader: BinaryReader) => T): T[] {
  const reader = new BinaryReader(bytes);
  const found: T[] = [];
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    if (number === wanted) found.push(read(reader));
    else reader.skip(type);
  }
  return found;
}

const messages = (bytes: Uint8Array, number: number) => fields(bytes, number, (reader) => reader.bytes());

test('a native histogram is encoded with both classic and native buckets, and a metric without series is left out', () => {
  const registry = new MetricsRegistry();
  registry.counter({ name: 'a_total', help: '' });
  const seconds = registry.histogram({ name: 'b', help: '', labels: ['verb'], buckets: [1], isNative: true });
  for (const value of [0, 0.5, 1, 1, 1.05]) seconds.with('GET').observe(value);
  const [metric] = messages(new BinaryReader(registry.protobuf()).bytes(), 4);
  expect(fields(messages(metric!, 1)[0]!, 2, (reader) => reader.string())).toEqual(['GET']);
  const histogram = messages(metric!, 7)[0]!;
  const counts = (bytes: Uint8Array, number: number) => fields(bytes, number, (reader) => reader.uint32());
  expect([counts(histogram, 1), counts(messages(histogram, 3)[0]!, 1), counts(histogram, 7)]).toEqual([[5], [4], [1]]);
  // Bucket i ends at 2^(i/8), so the four nonzero values are in buckets -8, 0, 0 and 1.
  const spans = messages(histogram, 12).map((span) => [...fields(span, 1, (one) => one.sint32()), ...counts(span, 2)]);
  expect(spans).toEqual([
    [-8, 1],
    [7, 2],
  ]);
  expect(fields(histogram, 13, (reader) => reader.sint32())).toEqual([1, 1, -1]);
});
