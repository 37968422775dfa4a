/**
 * The interface that each kind of volume implements. Each volume has a path in its pod's directory, called its place,
 * from which containers mount it. The place is usually a directory, a symlink or a mount point.
 */
import type { Volume } from '../../../api/generated/types/core-v1.ts';
import type { PodObjects } from '../../pod/env.ts';
import type { FieldContext } from '../../pod/fields.ts';
import type { WantedPod } from '../../pod/types.ts';

export interface VolumeRequest {
  readonly pod: WantedPod;
  readonly volume: Volume;
  /** The volume's path in the pod's directory. Its parent directory exists. */
  readonly place: string;
  readonly context: FieldContext;
  readonly objects: PodObjects;
}

export interface VolumeSource {
  handles(volume: Volume): boolean;
  /** If false, containers get a read-only mount regardless of their spec. */
  isWritable(volume: Volume): boolean;
  /** Whether its content counts toward the pod's ephemeral storage. */
  usesPodDisk(volume: Volume): boolean;
  /**
   * Whether the data exists independently of the pod. It is then never stored in the pod's directory, and the volume's
   * path there is a symlink or a mount point.
   */
  readonly outlivesPod: boolean;
  /**
   * Sets up or refreshes the volume at `request.place`, also after a reboot. @throws Error that says what is missing
   */
  prepare(request: VolumeRequest): Promise<void>;
  /**
   * Releases what the source holds for the pod outside the pod's directory. Mounts inside it are removed generically
   * for all kinds, because the pod's spec may no longer be known.
   */
  release?(podUid: string): Promise<void>;
}
