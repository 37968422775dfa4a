/** What scheduler and controller both know of ResourceClaims and the pods that use them. Pure. */
import type { Pod } from '../generated/types/core-v1.ts';
import type {
  DeviceRequest,
  DeviceRequestAllocationResult,
  ExactDeviceRequest,
  ResourceClaim,
  ResourceClaimConsumerReference,
} from '../generated/types/resource-v1.ts';
import { type DeviceName, deviceId } from './device-taints.ts';

/** Keeps a claim to which a scheduler has given devices, until they are taken back. */
export const allocationFinalizer = 'resource.kubernetes.io/delete-protection';

/** Entries of `status.reservedFor`. */
export const maxConsumers = 256;

export interface DeviceClaimUse {
  /** As the pod calls it. */
  readonly localName: string;
  /** Of the ResourceClaim; undefined: it is yet to be made. */
  readonly name: string | undefined;
  /** What it is made from, for this pod alone. */
  readonly template: string | undefined;
}

const none: readonly DeviceClaimUse[] = [];

/** Without those of which the pod's status says that it needs none. */
export function deviceClaimsOf({ spec, status }: Pod): readonly DeviceClaimUse[] {
  if (!spec?.resourceClaims?.length) return none;
  return spec.resourceClaims.flatMap(({ name: localName, resourceClaimName, resourceClaimTemplateName: template }) => {
    if (resourceClaimName) return [{ localName, name: resourceClaimName, template: undefined }];
    const made = status?.resourceClaimStatuses?.find(({ name }) => name === localName);
    return made && !made.resourceClaimName ? [] : [{ localName, name: made?.resourceClaimName, template }];
  });
}

export function isMadeFor({ metadata }: ResourceClaim, podUid: string | undefined): boolean {
  return metadata?.ownerReferences?.some(({ controller, uid }) => controller && uid === podUid) ?? false;
}

export function consumersOf({ status }: ResourceClaim): readonly ResourceClaimConsumerReference[] {
  return status?.reservedFor ?? [];
}

export function isReservedFor(claim: ResourceClaim, podUid: string | undefined): boolean {
  return consumersOf(claim).some(({ uid }) => uid === podUid);
}

export function isPodConsumer({ apiGroup, resource }: ResourceClaimConsumerReference): boolean {
  return !apiGroup && resource === 'pods';
}

export function isProtected({ metadata }: ResourceClaim): boolean {
  return metadata?.finalizers?.includes(allocationFinalizer) ?? false;
}

const noNames: readonly string[] = [];

/** Names of all claims that the pod uses, including the one for its extended resources. */
export function claimNamesOf(pod: Pod): readonly string[] {
  const uses = deviceClaimsOf(pod);
  const extended = pod.status?.extendedResourceClaimStatus?.resourceClaimName;
  if (uses.length === 0 && !extended) return noNames;
  return [...uses.flatMap(({ name }) => name ?? []), ...(extended ? [extended] : [])];
}

/** Each alternative of a request, under the name that allocation results give it. */
export function alternativesOf({ name, exactly, firstAvailable }: DeviceRequest): [string, ExactDeviceRequest][] {
  return exactly ? [[name, exactly]] : (firstAvailable ?? []).map((one) => [`${name}/${one.name}`, one]);
}

export function allocatedDevices({ status }: ResourceClaim): readonly DeviceRequestAllocationResult[] {
  return status?.allocation?.devices?.results ?? [];
}

/** Identifies an allocated device and its entry in `status.devices`. Shares of one device differ. */
export function shareKey(device: DeviceName & { readonly shareID?: string | undefined }): string {
  return device.shareID ? `${deviceId(device)}/${device.shareID}` : deviceId(device);
}
