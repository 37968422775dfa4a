import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { Prng } from '../../lib/prng.ts';
import { digestOf } from '../digest.ts';
import { BlobFolder, pinMs } from './blob-folder.ts';
import { blockBytes, decodeSums } from './block-sums.ts';

const id = '00000000-0000-4000-8000-000000000001';
const clock = new ManualClock(Date.parse('2026-01-01'));
let path: string;
let folder: BlobFolder;

const open = (maxBytes?: number) => BlobFolder.open({ folder: path, maxBytes, clock, logger: silentLogger });

beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'trimast-blob-folder-'));
  folder = await open();
});
afterEach(() => rmSync(path, { recursive: true, force: true }));

function randomBytes(prng: Prng, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length; at++) bytes[at] = prng.integer(0, 255);
  return bytes;
}

async function* pieces(...all: Buffer[]): AsyncGenerator<Buffer> {
  yield* all;
}

async function store(content: Buffer): Promise<string> {
  const digest = digestOf('sha256', content);
  await folder.begin(id);
  await folder.append(id, 0, pieces(content));
  await folder.commit(id, digest);
  return digest;
}

async function read(digest: string, start: number, end: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of folder.read(digest, start, end)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

const fileOf = (digest: string) => join(path, 'blobs/sha256', digest.slice(7, 9), digest.slice(7));

describe('BlobFolder', () => {
  it('reads any range of a blob uploaded in random chunks, even with restarts during the upload', async () => {
    const prng = new Prng(7);
    const content = randomBytes(prng, 2 * blockBytes + 777);
    await folder.begin(id);
    for (let at = 0; at < content.length; ) {
      const end = Math.min(content.length, at + prng.integer(1, blockBytes));
      expect(await folder.append(id, at, pieces(content.subarray(at, end)))).toBe(end);
      at = end;
      if (prng.chance(0.4)) folder = await open();
    }
    const digest = digestOf('sha512', content);
    await folder.commit(id, digest);
    for (let round = 0; round < 20; round++) {
      const start = prng.integer(0, content.length - 1);
      const end = prng.integer(start, content.length);
      expect((await read(digest, start, end)).equals(content.subarray(start, end))).toBe(true);
    }
  });

  it('keeps the data received before a connection broke, and reports the offset to resume at', async () => {
    await folder.begin(id);
    const broken = (async function* () {
      yield Buffer.from('hello ');
      throw new Error('gone');
    })();
    await expect(folder.append(id, 0, broken)).rejects.toThrow('gone');
    await expect(folder.append(id, 0, pieces(Buffer.from('hello ')))).rejects.toMatchObject({
      status: 416,
      headers: { 'upload-offset': '6' },
    });
    await folder.append(id, 6, pieces(Buffer.from('world')));
    await folder.commit(id, digestOf('sha256', Buffer.from('hello world')));
  });

  it('rejects an upload whose digest does not match', async () => {
    await folder.begin(id);
    await folder.append(id, 0, pieces(Buffer.from('a')));
    await expect(folder.commit(id, digestOf('sha256', Buffer.from('b')))).rejects.toMatchObject({
      code: 'DIGEST_INVALID',
    });
    expect(await folder.list()).toEqual([]);
    await expect(folder.offset(id)).rejects.toMatchObject({ code: 'BLOB_UPLOAD_UNKNOWN' });
  });

  it('sends no byte of a damaged block, and stops serving the blob', async () => {
    const content = randomBytes(new Prng(1), 3 * blockBytes);
    const digest = await store(content);
    const damaged = readFileSync(fileOf(digest));
    damaged[2 * blockBytes + 5]! ^= 1;
    writeFileSync(fileOf(digest), damaged);
    const got: Buffer[] = [];
    await expect(
      (async () => {
        for await (const chunk of folder.read(digest, 0, content.length)) got.push(chunk);
      })(),
    ).rejects.toMatchObject({ code: 'BLOB_UNKNOWN' });
    expect(Buffer.concat(got).equals(content.subarray(0, 2 * blockBytes))).toBe(true);
    expect(await folder.find(digest)).toBeUndefined();
    expect((await folder.space()).usedBytes).toBe(0);
  });

  it('detects a blob whose length has changed', async () => {
    const digest = await store(Buffer.from('hello'));
    appendFileSync(fileOf(digest), 'x');
    await expect(read(digest, 0, 5)).rejects.toMatchObject({ code: 'BLOB_UNKNOWN' });
  });

  it('removes a blob only after its pin has expired', async () => {
    const digest = await store(Buffer.from('hello'));
    expect(await folder.remove(digest)).toBe(false);
    clock.advance(pinMs);
    await folder.pin(digest);
    expect(await folder.remove(digest)).toBe(false);
    clock.advance(pinMs);
    expect(await folder.remove(digest)).toBe(true);
    expect(readdirSync(join(path, 'blobs/sha256', digest.slice(7, 9)))).toEqual([]);
  });

  it('deletes an abandoned upload', async () => {
    await folder.begin(id);
    await folder.append(id, 0, pieces(Buffer.from('hello')));
    const past = new Date(clock.nowMs() - 3_600_000);
    utimesSync(join(path, 'uploads', id), past, past);
    await folder.list();
    expect(readdirSync(join(path, 'uploads'))).toEqual([]);
    await expect(folder.offset(id)).rejects.toMatchObject({ code: 'BLOB_UPLOAD_UNKNOWN' });
  });

  it('refuses a new upload once the stored blobs reach maxBytes', async () => {
    await store(Buffer.alloc(100));
    folder = await open(100);
    await expect(folder.begin(id)).rejects.toMatchObject({ status: 507 });
  });
});

describe('decodeSums', () => {
  it('reads a version 1 checksum file', () => {
    // The checksum file of "hello".
    const stored = Buffer.from('5453554d01000000050000000000000086a61036690842f0', 'hex');
    const sums = decodeSums(stored);
    expect(sums?.sizeBytes).toBe(5);
    expect(sums?.isIntact(0, Buffer.from('hello'))).toBe(true);
    expect(sums?.isIntact(0, Buffer.from('hellp'))).toBe(false);
    stored[16]! ^= 1;
    expect(decodeSums(stored)).toBeUndefined();
  });
});
