/** Tests, with real files, that a blob is downloaded once for all readers. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { Blob } from '../sharing/blob.ts';
import { Arrivals } from './arrivals.ts';

const layer = randomBytes(3_000_000);
const digest = `sha256:${createHash('sha256').update(layer).digest('hex')}`;

let folder: string;
let arrivals: Arrivals;
/** The offset of each request to the registry. */
let asked: number[];
let give: (offset: number) => AsyncIterable<Buffer>;

async function* whole(offset: number): AsyncIterable<Buffer> {
  for (let at = offset; at < layer.length; at += 65_536) yield layer.subarray(at, at + 65_536);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-arrivals-'));
  asked = [];
  give = whole;
  arrivals = new Arrivals({
    fetch: async (_, offset) => {
      asked.push(offset);
      return { sizeBytes: layer.length, body: give(offset) };
    },
    folder,
    logger: silentLogger,
  });
});
afterEach(async () => {
  await arrivals.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function all(blob: Blob | undefined): Promise<Buffer> {
  const pieces: Buffer[] = [];
  try {
    for await (const piece of blob!.read(0, blob!.sizeBytes)) pieces.push(piece);
  } finally {
    blob!.close();
  }
  return Buffer.concat(pieces);
}

it('shares one download between two readers, resumes it after a broken connection, and leaves no file', async () => {
  give = async function* (offset) {
    for await (const piece of whole(offset)) {
      yield piece;
      if (offset === 0) throw new Error('the connection ended');
    }
  };
  const [one, other] = await Promise.all([arrivals.fetch(digest), arrivals.fetch(digest)]);
  expect((await Promise.all([all(one), all(other)])).every((got) => got.equals(layer))).toBe(true);
  expect(asked).toEqual([0, 65_536]);
  expect(readdirSync(folder)).toEqual([]);
});

it('fails the read of a blob whose data does not match its digest, and downloads it again on the next request', async () => {
  give = async function* (offset) {
    for await (const piece of whole(offset)) yield Buffer.from(piece.map((byte) => byte ^ 1));
  };
  await expect(all(await arrivals.fetch(digest))).rejects.toThrow('a different digest');
  give = whole;
  expect((await all(await arrivals.fetch(digest))).equals(layer)).toBe(true);
});
