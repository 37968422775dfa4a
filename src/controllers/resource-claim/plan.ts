/** Which ResourceClaims a pod is to get from templates, and what becomes of a claim whose pods come and go. Pure. */
import type { Pod, PodResourceClaimStatus } from '../../api/generated/types/core-v1.ts';
import type {
  ResourceClaim,
  ResourceClaimConsumerReference,
  ResourceClaimStatus,
  ResourceClaimTemplate,
} from '../../api/generated/types/resource-v1.ts';
import {
  consumersOf,
  deviceClaimsOf,
  isMadeFor,
  isPodConsumer,
  isProtected,
  isReservedFor,
  maxConsumers,
} from '../../api/meta/device-claims.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';

/** On a claim that was made from a template: as what its pod knows it. */
export const localNameAnnotation = 'resource.kubernetes.io/pod-claim-name';

/** With five random letters a name stays within 63. */
const maxPrefixLength = 58;
const maxLocalPart = 24;

export interface PodPlan {
  readonly create: readonly ResourceClaim[];
  /** What the pod's status is to say; undefined: it does. */
  readonly statuses: readonly PodResourceClaimStatus[] | undefined;
  /** Why a claim cannot be made. */
  readonly problems: readonly string[];
}

/** `own`: the claims that were made for the pod. */
export function planPod(
  pod: Pod,
  own: readonly ResourceClaim[],
  templateOf: (name: string) => ResourceClaimTemplate | undefined,
): PodPlan {
  const create: ResourceClaim[] = [];
  const problems: string[] = [];
  const found: PodResourceClaimStatus[] = [];
  for (const { localName, name, template: templateName } of deviceClaimsOf(pod)) {
    if (templateName === undefined || own.some(({ metadata }) => metadata?.name === name)) continue;
    // A leader may have ended between making it and saying so.
    const made = own.find(({ metadata }) => metadata?.annotations?.[localNameAnnotation] === localName);
    const template = templateOf(templateName);
    if (made) found.push({ name: localName, resourceClaimName: made.metadata?.name });
    else if (template) create.push(claimFrom(template, pod, localName));
    else problems.push(`PodResourceClaim ${localName}: resource claim template "${templateName}": not found`);
  }
  const others = (pod.status?.resourceClaimStatuses ?? []).filter(
    ({ name }) => !found.some((one) => one.name === name),
  );
  return { create, problems, statuses: found.length > 0 ? [...others, ...found] : undefined };
}

function claimFrom({ spec }: ResourceClaimTemplate, { metadata }: Pod, localName: string): ResourceClaim {
  const { labels, annotations } = spec.metadata ?? {};
  const end = `-${cut(localName, maxLocalPart)}-`;
  return {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: {
      namespace: metadata?.namespace,
      generateName: cut(metadata?.name ?? '', maxPrefixLength - end.length) + end,
      ...(labels && { labels }),
      annotations: { ...annotations, [localNameAnnotation]: localName },
    },
    spec: spec.spec,
  };
}

const cut = (name: string, length: number) => name.slice(0, length).replace(/[.-]+$/, '');

/** It will never run again, or never at all. */
export function isDone(pod: Pod): boolean {
  return isFinished(pod) || (isDeleting(pod) && !pod.spec?.nodeName);
}

export interface ClaimPlan {
  /** Undefined: it stays. */
  readonly status: ResourceClaimStatus | undefined;
  /** After that: it has no devices any more, and may go. */
  readonly unprotect: boolean;
  readonly delete: boolean;
}

/**
 * `pods`: all that name the claim, own it, or have it reserved; a consumer that is not among them is gone for sure.
 * Devices are taken back only where a scheduler has given them: its finalizer says so.
 */
export function planClaim(claim: ResourceClaim, pods: readonly Pod[]): ClaimPlan {
  const live = new Set(pods.filter((pod) => !isDone(pod)).map(({ metadata }) => metadata?.uid));
  const before = consumersOf(claim);
  const staying = before.filter((consumer) => !isPodConsumer(consumer) || live.has(consumer.uid));
  const coming = pods.filter((pod) => needsReservation(pod, claim)).map(consumerOf);
  const reservedFor = [...staying, ...coming].slice(0, maxConsumers);
  const hasChanged = staying.length < before.length || reservedFor.length > staying.length;
  const isUnused = reservedFor.length === 0;
  const unprotect = isUnused && isProtected(claim) && (hasChanged || isDeleting(claim));
  const emptied = claim.status?.allocation ? {} : undefined;
  const isLeft = pods.some((pod) => isMadeFor(claim, pod.metadata?.uid) && isDone(pod));
  return {
    status: unprotect ? emptied : hasChanged ? { ...claim.status, reservedFor } : undefined,
    unprotect,
    delete: isUnused && isLeft && !isDeleting(claim),
  };
}

/** Of a pod that got its node from no scheduler. */
function needsReservation(pod: Pod, claim: ResourceClaim): boolean {
  const { uid } = pod.metadata ?? {};
  if (!pod.spec?.nodeName || isDone(pod) || isDeleting(pod)) return false;
  if (!claim.status?.allocation || isDeleting(claim) || isReservedFor(claim, uid)) return false;
  return deviceClaimsOf(pod).some(
    ({ name, template }) => name === claim.metadata?.name && (template === undefined || isMadeFor(claim, uid)),
  );
}

function consumerOf({ metadata }: Pod): ResourceClaimConsumerReference {
  return { resource: 'pods', name: metadata?.name ?? '', uid: metadata?.uid ?? '' };
}
