import { expect, test } from 'vitest';
import { BufferArena } from './buffer-arena.ts';

test('copies are independent of their source and waste little memory', () => {
  const shelf = new BufferArena();
  const texts = Array.from({ length: 2_000 }, (_, index) => `${index} `.repeat(1 + (index % 50)));
  const copies = texts.map((text) => {
    const bytes = Buffer.from(text);
    const copy = shelf.put(bytes);
    bytes.fill(0);
    return copy;
  });
  expect(copies.map(String)).toEqual(texts);
  const held = [...new Set(copies.map(({ buffer }) => buffer))].reduce((sum, { byteLength }) => sum + byteLength, 0);
  const length = copies.reduce((sum, copy) => sum + copy.length, 0);
  expect(held).toBeLessThan(length * 1.1 + 64 * 1024);
});

test('a large copy gets its own allocation', () => {
  const shelf = new BufferArena();
  expect(shelf.put(Buffer.alloc(100_000, 1)).buffer.byteLength).toBe(100_000);
  expect(shelf.put(new Uint8Array()).length).toBe(0);
});
