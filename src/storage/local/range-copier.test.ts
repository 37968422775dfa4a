import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { allocatedBytes } from './images.ts';
import { RangeCopier } from './range-copier.ts';

const mib = 2 ** 20;

test("a discarded range replaces old data in the copy, and does not fill the copy's holes", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-ranges-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [from, to] = [join(folder, 'from'), join(folder, 'to')];
  const image = Buffer.alloc(16 * mib).fill(7, 5 * mib - 10, 5 * mib + 10);
  writeFileSync(from, image);
  writeFileSync(to, 'old data');
  truncateSync(to, image.length);
  const copier = new RangeCopier(from, to);
  await copier.copy([{ offset: 0, length: image.length }], new AbortController().signal).finally(() => copier.close());
  expect(readFileSync(to).equals(image)).toBe(true);
  expect(await allocatedBytes(to)).toBeLessThan(4 * mib);
});
