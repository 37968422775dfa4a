/** The interface that each kind of PersistentVolume implements. */
import type { PersistentVolumeClaim, PersistentVolumeSpec } from '../../../api/generated/types/core-v1.ts';
import type { WantedPod } from '../../pod/types.ts';

export interface ShowRequest {
  /** The name of the PersistentVolume. */
  readonly name: string;
  readonly spec: PersistentVolumeSpec;
  readonly pod: WantedPod;
  /** The volume's path in the pod's directory. Nothing is mounted there yet. */
  readonly place: string;
  /** Whether the pod uses the raw block device instead of a file system. */
  readonly isDevice: boolean;
  readonly isReadOnly: boolean;
}

export interface GrowRequest extends Pick<ShowRequest, 'name' | 'spec' | 'pod'> {
  readonly claim: PersistentVolumeClaim;
}

export interface PersistentSource {
  handles(spec: PersistentVolumeSpec): boolean;
  /** Mounts or symlinks the volume at `request.place`. @throws Error that says what is wrong on this node */
  show(request: ShowRequest): Promise<void>;
  /** Called again for a volume that the pod already has. Any resulting work runs in the background. */
  refresh?(request: ShowRequest): void;
  /**
   * Expands the volume on this node after it has grown beyond the capacity in its claim. @throws Error when the
   * expansion fails
   */
  grow?(request: GrowRequest): Promise<void>;
  /** See {@link VolumeSource.release}. */
  release?(podUid: string): Promise<void>;
}
