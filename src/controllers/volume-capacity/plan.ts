/**
 * Builds the CSIStorageCapacity objects that give the scheduler a driver's free capacity per class and topology
 * segment. Pure.
 */
import { createHash } from 'node:crypto';
import type { CSIStorageCapacity, StorageClass } from '../../api/generated/types/storage-v1.ts';
import type { GetCapacityResponse } from '../../gen/csi/v1/csi_pb.ts';
import type { DriverPlace } from '../volumes/drivers/drivers.ts';
import { sizeText } from '../volumes/provisioner/request.ts';

export const namespace = 'kube-system';
const driverLabel = 'csi.storage.k8s.io/drivername';
const makerLabel = 'csi.storage.k8s.io/managed-by';
const maker = 'trimast';

/** Only this many significant bits are published. Otherwise every change in disk usage would cause an API write. */
const publishedBits = 7;

export function capacityOf(
  { metadata, provisioner }: StorageClass,
  segments: DriverPlace['segments'],
  { availableCapacity, maximumVolumeSize }: Pick<GetCapacityResponse, 'availableCapacity' | 'maximumVolumeSize'>,
): CSIStorageCapacity {
  const storageClassName = metadata!.name!;
  const hash = createHash('sha256').update(JSON.stringify([storageClassName, Object.entries(segments).sort()]));
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIStorageCapacity',
    metadata: {
      namespace,
      name: `csisc-${hash.digest('hex').slice(0, 32)}`,
      labels: { [driverLabel]: provisioner, [makerLabel]: maker },
    },
    storageClassName,
    nodeTopology: { matchLabels: { ...segments } },
    capacity: sizeText(rounded(availableCapacity)),
    ...(maximumVolumeSize !== undefined && { maximumVolumeSize: sizeText(rounded(maximumVolumeSize)) }),
  };
}

/**
 * Rounds down to `publishedBits` significant bits, so that the published capacity does not exceed what the driver
 * reported.
 */
export function rounded(bytes: bigint): bigint {
  const dropped = BigInt(Math.max(0, bytes.toString(2).length - publishedBits));
  return (bytes >> dropped) << dropped;
}

/** Whether this controller manages the object. Others, such as those of a driver's own provisioner, are left alone. */
export function isOurs({ metadata }: CSIStorageCapacity): boolean {
  return metadata?.labels?.[makerLabel] === maker;
}

export function isSame(a: CSIStorageCapacity, b: CSIStorageCapacity): boolean {
  return a.capacity === b.capacity && a.maximumVolumeSize === b.maximumVolumeSize;
}
