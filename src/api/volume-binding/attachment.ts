/** The standard Kubernetes names for attached CSI volumes. Pure. */
import { createHash } from 'node:crypto';

interface DriverVolume {
  readonly driver: string;
  readonly volumeHandle: string;
}

/** Returns the name of the VolumeAttachment. */
export function attachmentName({ driver, volumeHandle }: DriverVolume, node: string): string {
  return `csi-${createHash('sha256').update(`${volumeHandle}${driver}${node}`).digest('hex')}`;
}

/** Returns the volume's entry in a Node's `status.volumesInUse`. */
export function volumeInUse({ driver, volumeHandle }: DriverVolume): string {
  return `kubernetes.io/csi/${driver}^${volumeHandle}`;
}
