/** Recognizes a growing file by its content, whatever its name and inode are. */
import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';

const sampleBytes = 1024;

/** A digest of the start and the end of a file's first `sizeBytes` bytes. */
export interface ContentSample {
  readonly sizeBytes: number;
  readonly digest: string;
}

/**
 * Samples the file's first `sizeBytes` bytes. If the file is shorter, the digest differs from that of any file of full
 * length.
 */
export async function sampleOf(file: FileHandle, sizeBytes: number): Promise<ContentSample> {
  const length = Math.min(sampleBytes, sizeBytes);
  const hash = createHash('sha256');
  for (const start of new Set([0, sizeBytes - length])) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, start);
    hash.update(buffer.subarray(0, bytesRead));
  }
  return { sizeBytes, digest: hash.digest('base64url').slice(0, 16) };
}

export async function startsWith(file: FileHandle, sample: ContentSample): Promise<boolean> {
  return (await sampleOf(file, sample.sizeBytes)).digest === sample.digest;
}
