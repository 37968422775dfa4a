/** Helpers for ResourceClaims and their pods, shared by the API server, the scheduler, controllers and the agent. */
import type { Pod } from '../generated/types/core-v1.ts';
import type {
  DeviceRequest,
  DeviceRequestAllocationResult,
  ExactDeviceRequest,
  ResourceClaim,
  ResourceClaimConsumerReference,
} from '../generated/types/resource-v1.ts';
import { type DeviceName, deviceId } from './device-taints.ts';

/** Blocks the deletion of an allocated claim until its devices are deallocated. */
export const allocationFinalizer = 'resource.kubernetes.io/delete-protection';

/** The maximum length of `status.reservedFor`. */
export const maxConsumers = 256;

export interface DeviceClaimUse {
  /** The claim's name in the pod spec. */
  readonly localName: string;
  /** The name of the ResourceClaim; undefined if it has not been created yet. */
  readonly name: string | undefined;
  /** The template from which the pod's own claim is created; undefined if the pod names an existing claim. */
  readonly template: string | undefined;
}

const none: readonly DeviceClaimUse[] = [];

/** Returns the pod's claims, except those that its status marks as not needed. */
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

/**
 * Returns the names of the ResourceClaims that the pod uses, including the one for its extended resources. Claims that
 * have not been generated from their template yet are omitted.
 */
export function claimNamesOf(pod: Pod): readonly string[] {
  const uses = deviceClaimsOf(pod);
  const extended = pod.status?.extendedResourceClaimStatus?.resourceClaimName;
  if (uses.length === 0 && !extended) return noNames;
  return [...uses.flatMap(({ name }) => name ?? []), ...(extended ? [extended] : [])];
}

/**
 * Returns each alternative of a request with the name by which allocation results refer to it: `request` or
 * `request/subrequest`.
 */
export function alternativesOf({ name, exactly, firstAvailable }: DeviceRequest): [string, ExactDeviceRequest][] {
  return exactly ? [[name, exactly]] : (firstAvailable ?? []).map((one) => [`${name}/${one.name}`, one]);
}

export function allocatedDevices({ status }: ResourceClaim): readonly DeviceRequestAllocationResult[] {
  return status?.allocation?.devices?.results ?? [];
}

/** Identifies an allocated device and its entry in `status.devices`. Each share of a device has its own key. */
export function shareKey(device: DeviceName & { readonly shareID?: string | undefined }): string {
  return device.shareID ? `${deviceId(device)}/${device.shareID}` : deviceId(device);
}
