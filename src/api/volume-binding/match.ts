/** Chooses a volume for a claim, by the rules of the Kubernetes volume controller and scheduler. Pure. */
import type { PersistentVolume, PersistentVolumeClaim } from '../generated/types/core-v1.ts';
import { selectorMatches } from '../meta/label-selector.ts';
import { matchesAnyTerm, type SelectableNode } from '../meta/node-selector.ts';
import { compareQuantities } from '../meta/quantity.ts';
import { claimClass, claimSize, isReservedFor, volumeClass, volumeSize } from './facts.ts';

export interface Choice {
  /** If set, only volumes accessible from this node are considered. */
  readonly node?: SelectableNode | undefined;
  /**
   * If set, only volumes that are pre-bound to the claim are considered. Any other binding must wait until the claim's
   * first consumer is scheduled.
   */
  readonly onlyReserved?: boolean | undefined;
  /** Excludes volumes that were just assigned to another claim. */
  readonly isTaken?: ((volume: PersistentVolume) => boolean) | undefined;
}

/**
 * Prefers a fitting volume that is pre-bound to the claim, and returns undefined if that volume is not accessible from
 * `node`. Otherwise chooses the smallest of the matching volumes with the fewest access modes, if there are any.
 */
export function chooseVolume(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  { node, onlyReserved = false, isTaken = () => false }: Choice = {},
): PersistentVolume | undefined {
  const reserved = volumes.find((volume) => isReservedFor(volume, claim) && misfitOf(volume, claim) === undefined);
  if (reserved) return isReachable(reserved, node) ? reserved : undefined;
  // A claim with a data source cannot use an arbitrary existing volume, which would not hold that data.
  const wantsContent = (claim.spec?.dataSourceRef ?? claim.spec?.dataSource) !== undefined;
  if (onlyReserved || wantsContent) return undefined;
  let best: PersistentVolume | undefined;
  for (const volume of volumes) {
    if (volume.spec?.claimRef || volume.status?.phase !== 'Available') continue;
    if (volumeClass(volume) !== claimClass(claim) || isTaken(volume)) continue;
    if (misfitOf(volume, claim) !== undefined || !isSelected(volume, claim) || !isReachable(volume, node)) continue;
    if (!best || comparePrecision(volume, best) < 0) best = volume;
  }
  return best;
}

/**
 * Returns why the volume that the claim names does not match it, worded as in Kubernetes, or undefined if it matches.
 */
export function refusalOf(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  if (volumeClass(volume) !== claimClass(claim)) return 'storageClassName does not match';
  return misfitOf(volume, claim);
}

/**
 * Returns why the volume does not fit the claim, worded as in Kubernetes, or undefined if it fits. These checks also
 * apply to pre-bound volumes.
 */
export function misfitOf(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  if (volume.metadata?.deletionTimestamp) return `the volume is marked for deletion "${volume.metadata.name}"`;
  if (compareQuantities(volumeSize(volume), claimSize(claim)) < 0) return 'requested PV is too small';
  if ((volume.spec?.volumeAttributesClassName ?? '') !== (claim.spec?.volumeAttributesClassName ?? ''))
    return 'volumeAttributesClassName does not match';
  if (!hasSameMode(volume, claim)) return 'incompatible volumeMode';
  const modes = volume.spec?.accessModes ?? [];
  return (claim.spec?.accessModes ?? []).every((mode) => modes.includes(mode)) ? undefined : 'incompatible accessMode';
}

/** An absent volumeMode counts as `Filesystem`. */
export function hasSameMode({ spec: volume }: PersistentVolume, { spec: claim }: PersistentVolumeClaim): boolean {
  return (volume?.volumeMode ?? 'Filesystem') === (claim?.volumeMode ?? 'Filesystem');
}

export function isReachable({ spec }: PersistentVolume, node: SelectableNode | undefined): boolean {
  const required = spec?.nodeAffinity?.required;
  return !node || !required || matchesAnyTerm(required.nodeSelectorTerms, node);
}

function isSelected({ metadata }: PersistentVolume, { spec }: PersistentVolumeClaim): boolean {
  return !spec?.selector || selectorMatches(spec.selector, metadata?.labels ?? {});
}

function comparePrecision(a: PersistentVolume, b: PersistentVolume): number {
  const modes = ({ spec }: PersistentVolume) => spec?.accessModes?.length ?? 0;
  return modes(a) - modes(b) || compareQuantities(volumeSize(a), volumeSize(b));
}
