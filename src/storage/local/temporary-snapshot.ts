/** Manages the temporary snapshot from which a backup is read: its disk, its space reservation and its removal. */
import { randomUUID } from 'node:crypto';
import { mkdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { KeyedSemaphore } from '../../lib/async/keyed-semaphore.ts';
import type { Around } from './bounded-copy.ts';
import { run } from './commands.ts';
import { canReflink } from './copy-steps.ts';
import type { Disk } from './disk.ts';
import { allocatedBytes, copyImage, writtenBytes } from './images.ts';
import { mountedVolume } from './loop-devices.ts';
import type { Found, Pool } from './pool.ts';
import type { SnapshotRecord, VolumeRecord } from './records.ts';
import { guardSpace, leastRoomForChangesBytes, type SpaceGuard } from './space-guard.ts';
import type { Volumes } from './volumes.ts';

const lookEveryMs = 250;

export class NoRoomError extends Error {}

/** The volume's file system has become read-only after an error, and can be neither flushed nor frozen. */
export class ReadOnlyError extends Error {}

/** An {@link Around} whose hooks stop when `signal` is aborted. */
export type AroundSnapshot = (take: () => Promise<void>, signal: AbortSignal) => Promise<void>;

export interface SnapshotParts {
  readonly pool: Pool;
  readonly volumes: Volumes;
  readonly turns: KeyedSemaphore;
}

export interface SnapshotOptions {
  /** If absent, the longer default pause limit of CSI snapshots applies. */
  readonly maxPauseMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface TemporarySnapshot {
  readonly image: string;
  readonly record: VolumeRecord;
  /** Aborted if the space guard drops the snapshot. Without a guard, it is never aborted. */
  readonly signal: AbortSignal;
}

/**
 * Takes a snapshot and runs `use` with it. The data that `use` has read is valid only if the returned promise resolves.
 * The snapshot never leaves the `unfinished` directory, so if the driver is killed, the next start removes it and thaws
 * the volume.
 *
 * @throws NoRoomError, PauseError, ReadOnlyError
 */
export async function withTemporarySnapshot<T>(
  parts: SnapshotParts,
  id: string,
  options: SnapshotOptions & { readonly around: AroundSnapshot },
  use: (snapshot: TemporarySnapshot) => Promise<T>,
): Promise<T> {
  const { pool, volumes, turns } = parts;
  const found = await volumes.find(id);
  const { record } = found;
  const source = found.disk.volumes.imageOf(id);
  const { disk, isShared } = await turns.run(id, () => chooseDisk(parts, found));
  const { capacityBytes, isBlock, fileSystemBytes } = record;
  const draft: SnapshotRecord = {
    ...{ id: randomUUID(), name: 'backup', volumeId: id, capacityBytes, isBlock, fileSystemBytes },
    ...{ sharedBytes: 0, createdMs: Date.now() },
  };
  const reservation = { promisedBytes: 0, usedBytes: 0 };
  let guard: SpaceGuard | undefined;
  const reserve = async (image: string) => {
    const bytes = await dataBytes(source);
    if (!isShared && (await disk.allocatable()) === 0) throw filledUp(disk);
    reservation.usedBytes = await allocatedBytes(image);
    const least = isShared ? Math.min(bytes, leastRoomForChangesBytes) : bytes;
    if (!(await pool.reserve(disk, reservation, least, bytes))) throw noRoom(least, await disk.room());
    if (reservation.promisedBytes < bytes) guard ??= await guardSpace(image, reservation.promisedBytes);
  };
  const take = async (image: string, unstaged: AbortSignal) => {
    const canceled = options.signal ? AbortSignal.any([options.signal, unstaged]) : unstaged;
    const mountPoint = await volumes.frozenPlace(source, isBlock);
    if (!isShared) await reserve(image);
    // Reserves space after the pre hooks, just before the copy, because a hook may have written a dump.
    const around: Around = (copy) => options.around(() => reserve(image).then(copy), canceled);
    const limits = { ...options, around, hasRoomForCopy: () => guard === undefined, isDurable: false };
    const copy = (signal: AbortSignal) => copyImage(source, image, mountPoint, { ...limits, signal });
    // Releases the reservation after a plain copy. A reflink keeps it, because shared blocks take space later, when the
    // volume overwrites them.
    if (!(await (isShared ? copy(canceled) : whileRoomLasts(disk, canceled, copy))))
      disk.reservations.delete(reservation);
  };
  try {
    return await disk.snapshots.withUnfinished(draft, async (image) => {
      try {
        await volumes.readers.copying(id, (unstaged) => turns.run(id, () => take(image, unstaged)));
        return await use({ image, record, signal: guard?.signal ?? new AbortController().signal });
      } finally {
        // If the space guard dropped the snapshot, its error replaces that of `use`, which is only a consequence.
        await guard?.release();
      }
    });
  } finally {
    disk.reservations.delete(reservation);
  }
}

/**
 * Checks whether the node has the room that a snapshot of the volume needs in the worst case. Resolves to a description
 * of the shortage, or to undefined if there is enough room.
 */
export async function snapshotShortage(pool: Pool, found: Found<VolumeRecord>): Promise<string | undefined> {
  const { capacityBytes } = found.record;
  const isShared = await sharesBlocks(found);
  const bytes = isShared ? Math.min(capacityBytes, leastRoomForChangesBytes) : capacityBytes;
  const disks = isShared ? [found.disk] : [found.disk, ...pool.configuredDisks];
  const room = Math.max(...(await Promise.all(disks.map((disk) => disk.room()))));
  return room < bytes ? `a snapshot needs up to ${mibText(bytes)}, and the node has ${mibText(room)}` : undefined;
}

/**
 * Runs `copy`, and aborts it if the disk fills up. The volume keeps taking writes, so the copy can outgrow its
 * reservation.
 */
export async function whileRoomLasts<T>(
  disk: Disk,
  canceled: AbortSignal | undefined,
  copy: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const full = new AbortController();
  const look = async () => void ((await disk.allocatable()) === 0 && full.abort(filledUp(disk)));
  const looking = setInterval(() => look().catch((error: unknown) => full.abort(error)), lookEveryMs);
  try {
    return await copy(canceled ? AbortSignal.any([canceled, full.signal]) : full.signal);
  } catch (error) {
    throw /no space left/i.test((error as Error).message) ? filledUp(disk) : error;
  } finally {
    clearInterval(looking);
  }
}

/** Flushes the volume's file system if it is mounted, and returns the space that a copy of the image takes. */
async function dataBytes(image: string): Promise<number> {
  const mounted = await mountedVolume(image);
  if (mounted)
    await run('env', ['LC_ALL=C', 'sync', '--file-system', mounted.mountPoint]).catch((cause: Error) => {
      if (!cause.message.includes('Read-only file system')) throw cause;
      throw new ReadOnlyError("the volume's file system is read-only after an error, and cannot be frozen", { cause });
    });
  return writtenBytes(image);
}

/** Chooses the disk for the snapshot, preferring the volume's own. The caller must hold the volume's lock. */
async function chooseDisk({ pool, volumes }: SnapshotParts, found: Found<VolumeRecord>) {
  if (await sharesBlocks(found)) return { disk: found.disk, isShared: true };
  const image = found.disk.volumes.imageOf(found.record.id);
  const mountPoint = await volumes.frozenPlace(image, found.record.isBlock);
  const disks = [found.disk, ...pool.configuredDisks];
  const rooms = await Promise.all(disks.map((disk) => disk.room()));
  const most = Math.max(...rooms);
  let bytes = await dataBytes(image);
  if (bytes > most && mountPoint !== undefined && (await trimFor(most, mountPoint, found.disk))) {
    await volumes.reallocate(found);
    bytes = await writtenBytes(image);
  }
  if (bytes > most) throw noRoom(bytes, most);
  return { disk: disks[rooms.findIndex((room) => room >= bytes)]!, isShared: false };
}

/**
 * Discards the blocks of deleted files, if the snapshot could then fit. Resolves to whether it ran `fstrim`, which can
 * leave holes in the image.
 */
async function trimFor(roomBytes: number, mountPoint: string, disk: Disk): Promise<boolean> {
  const { blocks, bfree, bsize } = await statfs(mountPoint);
  // Skips the trim if the live data would not fit anyway, or if the disk is full, because the holes must be allocated
  // again afterwards.
  if ((blocks - bfree) * bsize > roomBytes || (await disk.room()) === 0) return false;
  // Ignores a failure: if the disk does not support discards, the snapshot is refused for its size.
  await run('fstrim', [mountPoint]).catch(() => undefined);
  return true;
}

async function sharesBlocks({ disk, record }: Found<VolumeRecord>): Promise<boolean> {
  const unfinished = join(disk.folder, 'unfinished');
  await mkdir(unfinished, { recursive: true, mode: 0o700 });
  return canReflink(disk.volumes.imageOf(record.id), unfinished);
}

const mibText = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MiB`;

function noRoom(bytes: number, roomBytes: number): NoRoomError {
  return new NoRoomError(
    `the node has no room for a snapshot: ${mibText(bytes)} are needed, but only ${mibText(roomBytes)} are available`,
  );
}

function filledUp({ folder }: Disk): NoRoomError {
  return new NoRoomError(`the node has no room for a snapshot: ${folder} has run out of free space`);
}
