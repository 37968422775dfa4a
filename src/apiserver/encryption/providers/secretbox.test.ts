import { expect, test } from 'vitest';
import { openBox, sealBox } from './secretbox.ts';

const key = Buffer.alloc(32, 1);
const nonce = Buffer.alloc(24, 2);
const plain = Buffer.from('a Secret that spans two blocks of key stream');
/** Written by version 0.2.0. */
const stored = Buffer.from(
  'w60zv4s2qMQZYpX3uO8cIJxFjZgdSLc5QAnfnyxmzt7JOGmugd8/SyL4/sJU9/gcyZV9C7/M5Q2xKQAY',
  'base64',
);

test('reads and writes the stored format, and reads unaligned buffers', () => {
  const unaligned = (bytes: Buffer) => Buffer.concat([Buffer.alloc(1), bytes]).subarray(1);
  expect(openBox(unaligned(key), unaligned(nonce), unaligned(stored))).toEqual(plain);
  expect(sealBox(key, nonce, plain)).toEqual(stored);
  expect(openBox(key, nonce, sealBox(key, nonce, Buffer.alloc(0)))).toHaveLength(0);
});

test('fails to decrypt with the wrong key, or if the data is modified or truncated', () => {
  expect(() => openBox(Buffer.alloc(32, 3), nonce, stored)).toThrow('another key');
  expect(() => openBox(key, nonce, stored.with(20, stored[20]! ^ 1))).toThrow('changed');
  expect(() => openBox(key, nonce, stored.subarray(0, 15))).toThrow('truncated');
});
