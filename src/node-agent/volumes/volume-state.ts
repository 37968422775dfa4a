/** The usage and health of a volume. */

export interface VolumeUsage {
  readonly capacityBytes: number;
  readonly availableBytes: number;
  readonly usedBytes: number;
  readonly inodes: number;
  readonly inodesFree: number;
  readonly inodesUsed: number;
}

export interface VolumeState {
  readonly usage?: VolumeUsage | undefined;
  /** Undefined if the health is unknown, empty if the volume is healthy, and otherwise a description of the problem. */
  readonly problem?: string | undefined;
}
