/** What the driver knows of a volume and of a snapshot. It lies beside the data, as `record.json`. */

export interface VolumeRecord {
  readonly id: string;
  /** Who asked for it calls it so, and asks again by this name. */
  readonly name: string;
  /** What was promised, and what the volume can hold at most. */
  readonly capacityBytes: number;
  /** Pods get the device as it is; else it has a file system. */
  readonly isBlock: boolean;
  /** The file system reaches so far: it grows when it is mounted. 0: there is none. */
  readonly fileSystemBytes: number;
  /** Of its data, how much lay in another image when it was copied, and takes no room of its own until one of them is written. */
  readonly sharedBytes: number;
  readonly source?: ContentSource;
  /** The claim that last had it, so that it can be recognized once its PersistentVolume is gone. */
  readonly claim?: ClaimName;
  /** The record was lost and is derived from the image. `isBlock` is a guess until the volume is staged. */
  readonly isRebuilt?: boolean;
}

export interface ClaimName {
  readonly namespace: string;
  readonly name: string;
}

export interface ContentSource {
  readonly kind: 'snapshot' | 'volume';
  readonly id: string;
}

export interface SnapshotRecord {
  readonly id: string;
  readonly name: string;
  readonly volumeId: string;
  /** Of the volume, at that time: a volume that is made of it has at least as much. */
  readonly capacityBytes: number;
  readonly isBlock: boolean;
  readonly fileSystemBytes: number;
  readonly sharedBytes: number;
  /** Unix time. */
  readonly createdMs: number;
}

export type AnyRecord = VolumeRecord | SnapshotRecord;
