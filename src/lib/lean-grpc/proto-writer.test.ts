import { expect, test } from 'vitest';
import { ProtoReader } from './proto-reader.ts';
import { ProtoWriter } from './proto-writer.ts';

test('round-trips short and long strings, ASCII and non-ASCII', () => {
  const texts = ['', 'a', 'aä', '\x7f\x80', 'b'.repeat(127), 'b'.repeat(128), `${'c'.repeat(126)}€`, 'ä'.repeat(5_000)];
  const writer = new ProtoWriter().begin();
  for (const text of texts) writer.explicitText(1, text);
  const reader = new ProtoReader(Buffer.from(writer.finish()));
  const read: string[] = [];
  while (reader.next()) read.push(Buffer.from(reader.bytes()).toString());
  expect(read).toEqual(texts);
});

test('fixed64 writes all 64 bits', () => {
  const written = new ProtoWriter().begin();
  written.fixed64(1, 0x0102_0304_0506_0708n);
  written.fixed64(1, -2n);
  expect(Buffer.from(written.finish()).toString('hex')).toBe('090807060504030201' + '09feffffffffffffff');
});
