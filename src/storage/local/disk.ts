/** One disk: a folder with volumes and snapshots, and how much it can still promise. */
import { mkdir, stat, statfs } from 'node:fs/promises';
import { allocatedBytes } from './images.ts';
import { rebuildRecord } from './rebuild-record.ts';
import type { SnapshotRecord, VolumeRecord } from './records.ts';
import { type Held, roomOf } from './room.ts';
import { Shelf } from './shelf.ts';

export class Disk {
  readonly folder: string;
  readonly volumes: Shelf<VolumeRecord>;
  readonly snapshots: Shelf<SnapshotRecord>;
  /** For what is being made. */
  readonly reservations = new Set<Held>();
  readonly #systemFolders: readonly string[];

  /** `systemFolders`: whose file systems must not become full. */
  constructor(folder: string, systemFolders: readonly string[]) {
    this.folder = folder;
    this.volumes = new Shelf(folder, 'volumes');
    this.snapshots = new Shelf(folder, 'snapshots');
    this.#systemFolders = systemFolders;
  }

  /** Resolves to what is there and cannot be read. */
  async load(): Promise<string[]> {
    await mkdir(this.folder, { recursive: true, mode: 0o700 });
    return [...(await this.volumes.load(rebuildRecord)), ...(await this.snapshots.load())];
  }

  /** Of the largest volume that can be made here, in bytes. */
  async room(): Promise<number> {
    // Before free space is read: an image may be allocated in between.
    const reservations = [...this.reservations];
    const [{ blocks, bavail, bsize }, isShared] = await Promise.all([statfs(this.folder), this.#isShared()]);
    const held: Held[] = [];
    for (const { id, capacityBytes, sharedBytes } of this.volumes.records) {
      const allocated = await allocatedBytes(this.volumes.imageOf(id));
      held.push({ promisedBytes: capacityBytes, usedBytes: allocated - sharedBytes });
    }
    for (const { id, sharedBytes } of this.snapshots.records) {
      const allocated = await allocatedBytes(this.snapshots.imageOf(id));
      held.push({ promisedBytes: allocated, usedBytes: allocated - sharedBytes });
    }
    return roomOf({
      sizeBytes: blocks * bsize,
      freeBytes: bavail * bsize,
      isShared,
      held: [...held, ...reservations],
    });
  }

  /** What can be allocated now without taking the share that stays free, whatever was promised. */
  async allocatable(): Promise<number> {
    const [{ blocks, bavail, bsize }, isShared] = await Promise.all([statfs(this.folder), this.#isShared()]);
    return roomOf({ sizeBytes: blocks * bsize, freeBytes: bavail * bsize, isShared, held: [] });
  }

  async #isShared(): Promise<boolean> {
    const { dev } = await stat(this.folder);
    const others = await Promise.all(this.#systemFolders.map((folder) => stat(folder).catch(() => undefined)));
    return others.some((other) => other?.dev === dev);
  }
}
