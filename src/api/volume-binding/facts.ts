/** Reads the binding state of PersistentVolumes and claims. Pure. */
import type { PersistentVolume, PersistentVolumeClaim } from '../generated/types/core-v1.ts';
import { parseQuantity, type Quantity } from '../meta/quantity.ts';
import { classOf } from '../quota/claims.ts';

const classAnnotation = 'volume.beta.kubernetes.io/storage-class';

/** Annotation names. Other programs rely on the Kubernetes ones. */
export const volumeAnnotations = {
  /** On a claim: binding has completed. */
  bindCompleted: 'pv.kubernetes.io/bind-completed',
  /** On a claim or volume: the controller chose the binding, not the user. */
  boundByController: 'pv.kubernetes.io/bound-by-controller',
  /** On a WaitForFirstConsumer claim: the node that the consumer will run on. */
  selectedNode: 'volume.kubernetes.io/selected-node',
  /** On a claim whose data source is on one node's disk: that node. The volume must be provisioned there. */
  contentNode: 'volume.trimast.io/content-node',
  /** On a volume: the provisioner that created it. */
  provisionedBy: 'pv.kubernetes.io/provisioned-by',
  /** On a claim: the provisioner that should create its volume. */
  provisioner: 'volume.kubernetes.io/storage-provisioner',
  betaProvisioner: 'volume.beta.kubernetes.io/storage-provisioner',
  /** On a volume: the Secret that its driver needs to delete it. */
  deletionSecretName: 'volume.kubernetes.io/provisioner-deletion-secret-name',
  deletionSecretNamespace: 'volume.kubernetes.io/provisioner-deletion-secret-namespace',
} as const;

/**
 * Set on a claim while a driver provisions its volume. Until the PersistentVolume exists, the claim is the only record
 * of that volume.
 */
export const makingFinalizer = 'trimast.io/volume-in-the-making';

/** Returns the storage class name, or an empty string if there is none. */
export function claimClass(claim: PersistentVolumeClaim): string {
  return classOf(claim) ?? '';
}

/** Returns the storage class name, or an empty string if there is none. */
export function volumeClass({ metadata, spec }: PersistentVolume): string {
  return metadata?.annotations?.[classAnnotation] ?? spec?.storageClassName ?? '';
}

/**
 * Whether the volume's claimRef names the claim, either without a UID (pre-bound by a user) or with the claim's UID.
 */
export function isReservedFor({ spec }: PersistentVolume, { metadata }: PersistentVolumeClaim): boolean {
  const claimRef = spec?.claimRef;
  if (!claimRef || claimRef.name !== metadata?.name || claimRef.namespace !== metadata?.namespace) return false;
  return !claimRef.uid || claimRef.uid === metadata?.uid;
}

/** Whether the claim was ever bound, even if its volume has since been lost. */
export function isBindCompleted({ metadata }: PersistentVolumeClaim): boolean {
  return metadata?.annotations?.[volumeAnnotations.bindCompleted] !== undefined;
}

export function volumeSize({ spec }: PersistentVolume): Quantity {
  return parseQuantity(String(spec?.capacity?.storage ?? '0'));
}

export function claimSize({ spec }: PersistentVolumeClaim): Quantity {
  return parseQuantity(String(spec?.resources?.requests?.storage ?? '0'));
}
