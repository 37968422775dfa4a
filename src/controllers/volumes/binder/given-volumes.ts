/**
 * Tracks volumes that were assigned to a claim until the cache shows it, so that no other claim gets them meanwhile.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { Informer } from '../../../client/informer.ts';

interface Given {
  readonly claimUid: string | undefined;
  /** The revision of the write, or Infinity while it is in flight. */
  revision: number;
}

export class GivenVolumes {
  readonly #volumes: Pick<Informer<PersistentVolume>, 'revision'>;
  readonly #given = new Map<string, Given>();

  constructor(volumes: Pick<Informer<PersistentVolume>, 'revision'>) {
    this.#volumes = volumes;
  }

  isTaken({ metadata }: PersistentVolume, claim: PersistentVolumeClaim): boolean {
    const given = this.#given.get(metadata!.name!);
    if (given && this.#volumes.revision >= given.revision) this.#given.delete(metadata!.name!);
    else if (given) return given.claimUid !== claim.metadata?.uid;
    return false;
  }

  /** Reserves the volume and calls `write`. If the write fails, the reservation is dropped. */
  async give(
    volume: PersistentVolume,
    claim: PersistentVolumeClaim,
    write: () => Promise<PersistentVolume>,
  ): Promise<PersistentVolume> {
    const name = volume.metadata!.name!;
    const given: Given = { claimUid: claim.metadata?.uid, revision: Number.POSITIVE_INFINITY };
    this.#given.set(name, given);
    try {
      const written = await write();
      given.revision = Number(written.metadata?.resourceVersion);
      return written;
    } catch (error) {
      this.#given.delete(name);
      throw error;
    }
  }
}
