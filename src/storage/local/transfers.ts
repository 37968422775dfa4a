/** What backups, restores and moves need from the node's disks beyond CSI. Every operation can be repeated. */
import { randomUUID } from 'node:crypto';
import type { KeyedSemaphore } from '../../lib/async/keyed-semaphore.ts';
import { allocateImage, copyImage, writtenBytes } from './images.ts';
import { loopDevicesOf } from './loop-devices.ts';
import type { Pool } from './pool.ts';
import type { SnapshotRecord, VolumeRecord } from './records.ts';
import { readSeal, writeSeal } from './seal.ts';
import type { Volumes } from './volumes.ts';

export interface VolumeImage {
  readonly image: string;
  readonly record: VolumeRecord;
}

export class Transfers {
  readonly #pool: Pool;
  readonly #volumes: Volumes;
  readonly #turns: KeyedSemaphore;

  constructor(pool: Pool, volumes: Volumes, turns: KeyedSemaphore) {
    this.#pool = pool;
    this.#volumes = volumes;
    this.#turns = turns;
  }

  /** @throws GrpcError if the volume may be on a disk that is missing */
  async has(id: string): Promise<boolean> {
    if (await this.#pool.volume(id)) return true;
    this.#pool.requireAllDisks();
    return false;
  }

  /** The capacity of the largest volume that fits. */
  async roomBytes(): Promise<number> {
    await this.#pool.open();
    return Math.max(0, ...(await Promise.all(this.#pool.configuredDisks.map((disk) => disk.room()))));
  }

  /** Refuses new mounts from now on. Resolves to whether an earlier mount still exists. */
  seal(id: string, reader: string): Promise<boolean> {
    return this.#turns.run(id, async () => {
      const { image } = await this.#find(id);
      await writeSeal(image, reader);
      return (await loopDevicesOf(image)).length > 0;
    });
  }

  unseal(id: string): Promise<void> {
    return this.#turns.run(id, async () => {
      if (await this.has(id)) await writeSeal((await this.#find(id)).image, undefined);
    });
  }

  /** @throws Error unless the volume is sealed for `reader` and unused */
  async sealedFor(id: string, reader: string): Promise<VolumeImage> {
    const found = await this.#pool.volume(id);
    const image = found?.disk.volumes.imageOf(id);
    if (!found || image === undefined || (await readSeal(image)) !== reader)
      throw new Error(`no volume "${id}" is being moved to node "${reader}"`);
    if ((await loopDevicesOf(image)).length > 0) throw new Error(`volume "${id}" is still in use`);
    return { image, record: found.record };
  }

  remove(id: string): Promise<void> {
    return this.#volumes.delete(id);
  }

  /** The volume appears only after `fill` has created and synced its image. An existing one is left as it is. */
  add(record: VolumeRecord, fill: (image: string) => Promise<void>): Promise<void> {
    return this.#turns.run(record.id, async () => {
      if (await this.#pool.volume(record.id)) return;
      await this.#pool.withRoom(record.capacityBytes, undefined, (disk) =>
        disk.volumes.add(record, async (image) => {
          await fill(image);
          await allocateImage(image);
          return record;
        }),
      );
    });
  }

  /**
   * Runs `use` with a temporary snapshot, which is taken when `around` calls `take`. The snapshot never leaves the
   * disk's `unfinished` directory, so the next start removes it and thaws the volume if the driver is killed.
   */
  async withSnapshot<T>(
    id: string,
    around: (take: () => Promise<void>) => Promise<void>,
    use: (snapshot: VolumeImage) => Promise<T>,
  ): Promise<T> {
    const { disk, record } = await this.#volumes.find(id);
    const source = disk.volumes.imageOf(id);
    const { capacityBytes, isBlock, fileSystemBytes } = record;
    const draft: SnapshotRecord = {
      ...{ id: randomUUID(), name: 'backup', volumeId: id, capacityBytes, isBlock, fileSystemBytes },
      ...{ sharedBytes: 0, createdMs: Date.now() },
    };
    // Shared blocks take space later, when the volume overwrites them.
    const shared = { promisedBytes: 0, usedBytes: 0 };
    const take = async (image: string) => {
      const bytes = await writtenBytes(source);
      await this.#pool.withRoomOn(disk, bytes, async () => {
        const mountPoint = await this.#volumes.frozenPlace(source, isBlock);
        if (await copyImage(source, image, mountPoint, { isDurable: false })) shared.promisedBytes = bytes;
      });
    };
    const discard = new Error('the snapshot is temporary');
    let result: T | undefined;
    disk.reservations.add(shared);
    try {
      await disk.snapshots.add(draft, async (image) => {
        await around(() => this.#turns.run(id, () => take(image)));
        result = await use({ image, record });
        throw discard;
      });
    } catch (error) {
      if (error !== discard) throw error;
    } finally {
      disk.reservations.delete(shared);
    }
    return result as T;
  }

  async #find(id: string): Promise<VolumeImage> {
    const { disk, record } = await this.#volumes.find(id);
    return { image: disk.volumes.imageOf(id), record };
  }
}
