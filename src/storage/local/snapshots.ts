/** Creates and deletes snapshots, which are point-in-time copies of a volume's image on the same disk. */
import { randomUUID } from 'node:crypto';
import type { KeyedSemaphore } from '../../lib/async/keyed-semaphore.ts';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';
import type { Around } from './bounded-copy.ts';
import { allocatedBytes, copyImage, writtenBytes } from './images.ts';
import type { Pool } from './pool.ts';
import type { SnapshotRecord } from './records.ts';
import { NoRoomError, whileRoomLasts } from './temporary-snapshot.ts';
import type { Volumes } from './volumes.ts';

export class Snapshots {
  readonly #pool: Pool;
  readonly #volumes: Volumes;
  readonly #turns: KeyedSemaphore;

  constructor(pool: Pool, volumes: Volumes, turns: KeyedSemaphore) {
    this.#pool = pool;
    this.#volumes = volumes;
    this.#turns = turns;
  }

  /** @throws GrpcError ALREADY_EXISTS when another volume has a snapshot with this name */
  create(name: string, volumeId: string): Promise<SnapshotRecord> {
    return this.#turns.run(`snapshot name ${name}`, async () => {
      const there = await this.#pool.snapshotNamed(name);
      if (!there) return this.#turns.run(volumeId, () => this.#make(name, volumeId));
      if (there.record.volumeId === volumeId) return there.record;
      throw new GrpcError(grpcStatus.alreadyExists, `a snapshot named "${name}" already exists for another volume`);
    });
  }

  /** Deleting a snapshot that does not exist succeeds, unless a disk is missing. */
  delete(id: string): Promise<void> {
    return this.#turns.run(id, async () => {
      const found = await this.#pool.snapshot(id);
      if (!found) return this.#pool.requireAllDisks();
      await found.disk.snapshots.remove(id);
    });
  }

  async #make(name: string, volumeId: string): Promise<SnapshotRecord> {
    const { disk, record } = await this.#volumes.find(volumeId);
    const { capacityBytes, isBlock, fileSystemBytes } = record;
    const source = disk.volumes.imageOf(volumeId);
    const mountPoint = await this.#volumes.frozenPlace(source, isBlock);
    const bytes = await writtenBytes(source);
    return this.#pool.withRoomOn(disk, bytes, async () => {
      const draft: SnapshotRecord = {
        id: randomUUID(),
        name,
        volumeId,
        capacityBytes,
        isBlock,
        fileSystemBytes,
        sharedBytes: 0,
        createdMs: Date.now(),
      };
      return disk.snapshots.add(draft, async (image) => {
        let { createdMs } = draft;
        // Sets the creation time after the copy, because the copy shows the volume as of the freeze, which can be long
        // after the start.
        const around: Around = async (take) => {
          await take();
          createdMs = Date.now();
        };
        const copy = (signal: AbortSignal) => copyImage(source, image, mountPoint, { around, signal });
        const isShared = await whileRoomLasts(disk, undefined, copy).catch((error: unknown) => {
          throw error instanceof NoRoomError ? new GrpcError(grpcStatus.resourceExhausted, error.message) : error;
        });
        return { ...draft, createdMs, sharedBytes: isShared ? await allocatedBytes(image) : 0 };
      });
    });
  }
}
