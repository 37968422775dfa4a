/** VolumeAttributesClasses: the parameters of a volume that can change after it is created. */
import type { VolumeAttributesClass } from '../../../api/generated/types/storage-v1.ts';

export const attributesClasses = {
  group: 'storage.k8s.io',
  version: 'v1',
  resource: 'volumeattributesclasses',
} as const;

/**
 * Returns the parameters of the VolumeAttributesClass `name`. `found` is that class, if it exists.
 *
 * @throws Error if the class does not exist or is for another driver
 */
export function mutableParameters(
  name: string,
  found: VolumeAttributesClass | undefined,
  driver: string,
): Record<string, string> {
  if (!found) throw new Error(`VolumeAttributesClass "${name}" does not exist`);
  if (found.driverName !== driver)
    throw new Error(`VolumeAttributesClass "${name}" is for driver "${found.driverName}", not for "${driver}"`);
  return { ...found.parameters };
}
