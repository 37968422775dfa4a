import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { decodeImage, digestOf, encodeImage } from './image-stream.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-image-stream-'));
afterAll(() => rmSync(folder, { recursive: true }));
const [source, target] = [join(folder, 'source'), join(folder, 'target')];
const content = Buffer.alloc(4 * 2 ** 20 + 4096);
content.write('first', 7);
content.write('last', content.length - 4);
writeFileSync(source, content);
const encoded = await buffer(encodeImage(source));

async function receive(stream: Buffer, bytes = content.length): Promise<boolean> {
  writeFileSync(target, Buffer.alloc(bytes));
  const pieces = Readable.from([stream.subarray(0, 5), stream.subarray(5)]);
  return (await decodeImage(pieces, target, () => undefined)).equals(await digestOf(target));
}

test('an image arrives intact, and its zero chunks are not sent', async () => {
  expect(encoded.length).toBeLessThan(2 * 2 ** 20);
  expect(await receive(encoded)).toBe(true);
  expect(readFileSync(target).equals(content)).toBe(true);
});

test('detects a changed byte, a truncated stream and data beyond the volume', async () => {
  expect(await receive(Buffer.from(encoded).fill(1, 100, 101))).toBe(false);
  await expect(receive(encoded.subarray(0, -1))).rejects.toThrow('ended the transfer early');
  await expect(receive(encoded, 2 ** 20)).rejects.toThrow('outside the volume');
});
