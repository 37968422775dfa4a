import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MsgpackFrames, MsgpackReader, type MsgpackValue, MsgpackWriter } from './index.ts';

function write(writer: MsgpackWriter, value: unknown): void {
  if (value === null) writer.nil();
  else if (typeof value === 'string') writer.text(value);
  else if (typeof value === 'number') writer.number(value);
  else if (typeof value === 'boolean') writer.boolean(value);
  else if (value instanceof Uint8Array) writer.binary(value);
  else if (Array.isArray(value)) {
    writer.array(value.length);
    for (const one of value) write(writer, one);
  } else {
    const entries = Object.entries(value as object);
    writer.map(entries.length);
    for (const [name, one] of entries) {
      writer.text(name);
      write(writer, one);
    }
  }
}

function encode(...values: unknown[]): Buffer {
  const writer = new MsgpackWriter();
  for (const value of values) write(writer, value);
  return writer.take();
}

const values = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.string({ unit: 'binary', maxLength: 100 }),
    fc.double({ noNaN: true }),
    fc.maxSafeInteger(),
    fc.integer({ min: -200, max: 70_000 }),
    fc.boolean(),
    fc.constant(null),
    fc.array(tie('value'), { maxLength: 20 }),
    fc.dictionary(fc.string(), tie('value'), { maxKeys: 20, noNullPrototype: false }),
  ),
})).value;

test('round-trips values however the stream is split into chunks', () => {
  const property = fc.property(fc.array(values), fc.infiniteStream(fc.integer({ min: 1, max: 50 })), (all, sizes) => {
    const bytes = encode(...all);
    const frames = new MsgpackFrames(1 << 20);
    const read: MsgpackValue[] = [];
    for (let at = 0; at < bytes.length; ) {
      const size = sizes.next().value!;
      for (const frame of frames.push(bytes.subarray(at, at + size))) read.push(new MsgpackReader(frame).read());
      at += size;
    }
    expect(JSON.stringify(read)).toBe(JSON.stringify(all));
    expect(frames.waitingBytes).toBe(0);
  });
  fc.assert(property, { seed: 20, numRuns: 200 });
});

// These cases come from the examples and tables of the MessagePack specification.
test.each<[string, MsgpackValue]>([
  ['82a7636f6d70616374c3a6736368656d6100', { compact: true, schema: 0 }],
  ['cd0100', 256],
  ['d1ff00', -256],
  ['cfffffffffffffffff', 2n ** 64n - 1n],
  ['ca3fc00000', 1.5],
  ['d90161', 'a'],
  ['dc0001c0', [null]],
  ['c403010203', Buffer.from([1, 2, 3])],
  ['d7000000000100000002', { extension: 0, bytes: Buffer.from([0, 0, 0, 1, 0, 0, 0, 2]) }],
  ['c7080000000001 00000002'.replace(' ', ''), { extension: 0, bytes: Buffer.from([0, 0, 0, 1, 0, 0, 0, 2]) }],
])('decodes %s', (hex, expected) => {
  const bytes = Buffer.from(hex, 'hex');
  const [frame] = new MsgpackFrames(100).push(bytes);
  expect(frame).toEqual(bytes);
  const value = new MsgpackReader(bytes).read();
  expect(typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : value).toEqual(
    typeof expected === 'object' && expected !== null && !Array.isArray(expected) ? { ...expected } : expected,
  );
});

describe('hostile input', () => {
  test('an oversized message is rejected as soon as its length is known', () => {
    expect(() => [...new MsgpackFrames(1_000).push(Buffer.from('c600100000', 'hex'))]).toThrow(
      'larger than the limit of 1000 bytes',
    );
  });

  test('deeply nested and truncated values are rejected', () => {
    expect(() => new MsgpackReader(Buffer.alloc(1_000, 0x91)).read()).toThrow('levels of nesting');
    expect(() => new MsgpackReader(Buffer.from('a561', 'hex')).read()).toThrow('ends in the middle of a value');
  });

  test('`__proto__` is decoded as an ordinary key', () => {
    const value = new MsgpackReader(encode(JSON.parse('{"__proto__": {"admin": true}}'))).read();
    expect((value as { admin?: boolean }).admin).toBeUndefined();
    expect(JSON.stringify(value)).toBe('{"__proto__":{"admin":true}}');
  });
});
