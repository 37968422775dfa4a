/**
 * Extended resources: those with a domain outside `kubernetes.io`, which device plugins or administrators advertise.
 */

/** A resource name with this prefix requests devices of the DeviceClass whose name follows the prefix. */
export const deviceClassResourcePrefix = 'deviceclass.resource.kubernetes.io/';

export function isExtendedResource(name: string): boolean {
  return name.includes('/') && !name.includes('kubernetes.io/') && !name.startsWith('requests.');
}
