/** The effects of copying an image, on real files. */
import { mkdtemp, open, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { CopySteps } from './bounded-copy.ts';
import type { ByteRange } from './changed-chunks.ts';
import { run, runToEnd } from './commands.ts';
import { whileFrozen } from './freeze.ts';
import { type MountedVolume, writtenSectors } from './loop-devices.ts';
import { trackWrites } from './write-tracker.ts';

const pieceBytes = 1024 * 1024;
/** Leaves half of libuv's threads to the rest of the agent. */
const piecesAtOnce = 2;
/** A file's modification time advances with the kernel's tick, which lasts at most 10 ms. */
const tickMs = 20;

export function copySteps(volume: MountedVolume, to: string, canceled?: AbortSignal): CopySteps {
  const { image, mountPoint, device } = volume;
  const either = (signal?: AbortSignal) => AbortSignal.any([signal, canceled].filter((one) => one !== undefined));
  return {
    nowMs: () => performance.now(),
    flush: () => runToEnd('sync', ['--file-system', mountPoint], canceled),
    writtenSectors: () => writtenSectors(device),
    whileFrozen: (limitMs, work) => whileFrozen(volume, limitMs, work),
    track: () => trackWrites(volume),
    reflink: (signal) => reflink(image, to, either(signal)),
    copyAll: (signal) => copySparse(image, to, either(signal)),
    copyRanges: (ranges, signal) => copyRanges(image, to, ranges, either(signal)),
    syncCopy: () => runToEnd('sync', [to], canceled),
  };
}

export function reflink(from: string, to: string, signal?: AbortSignal): Promise<void> {
  return runToEnd('cp', ['--reflink=always', from, to], signal);
}

export function copySparse(from: string, to: string, signal?: AbortSignal): Promise<void> {
  return runToEnd('cp', ['--reflink=never', '--sparse=always', from, to], signal);
}

/** Whether a copy of `image` in `directory` can share its blocks. */
export async function canReflink(image: string, directory: string): Promise<boolean> {
  if ((await stat(image)).dev !== (await stat(directory)).dev) return false;
  const probe = await mkdtemp(join(directory, 'probe-'));
  try {
    await writeFile(join(probe, 'a'), 'probe');
    await run('cp', ['--reflink=always', join(probe, 'a'), join(probe, 'b')]);
    return true;
  } catch {
    return false;
  } finally {
    await rm(probe, { recursive: true, force: true });
  }
}

/** For an image that nobody should have mounted. @throws Error if it was written during `read` */
export async function whileUnchanged<T>(image: string, read: () => Promise<T>): Promise<T> {
  const modifiedNs = async () => (await stat(image, { bigint: true })).mtimeNs;
  const before = await modifiedNs();
  await delay(tickMs);
  const result = await read();
  if ((await modifiedNs()) !== before) throw new Error('the copy is invalid: the volume was written during it');
  return result;
}

async function copyRanges(from: string, to: string, ranges: readonly ByteRange[], signal: AbortSignal): Promise<void> {
  const source = await open(from, 'r');
  const target = await open(to, 'r+').catch((error: unknown) => source.close().then(() => Promise.reject(error)));
  const pieces = piecesOf(ranges);
  const copyPieces = async () => {
    const buffer = Buffer.allocUnsafe(pieceBytes);
    for (const { offset, length } of pieces) {
      signal.throwIfAborted();
      const { bytesRead } = await source.read(buffer, 0, length, offset);
      const { bytesWritten } = await target.write(buffer, 0, bytesRead, offset);
      if (bytesWritten !== length) throw new Error(`only ${bytesWritten} of ${length} bytes were copied to ${to}`);
    }
  };
  const outcomes = await Promise.allSettled(Array.from({ length: piecesAtOnce }, copyPieces));
  await Promise.all([source.close(), target.close()]);
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

function* piecesOf(ranges: readonly ByteRange[]): Generator<ByteRange> {
  for (const { offset, length } of ranges)
    for (let done = 0; done < length; done += pieceBytes)
      yield { offset: offset + done, length: Math.min(pieceBytes, length - done) };
}
