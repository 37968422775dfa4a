/**
 * The parts of a claim and its PersistentVolume that a completion record stores, so that their manifests still apply
 * after a restore. Pure.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { transferAnnotation } from '../../api/volume-backups/types.ts';

export interface ClaimObjects {
  readonly claim: PersistentVolumeClaim;
  readonly volume?: PersistentVolume | undefined;
}

/**
 * Matches the annotation prefixes that binding and provisioning use. Such annotations would describe the lost volume.
 */
const ofBinding = /^(pv\.kubernetes\.io|volume(\.beta)?\.kubernetes\.io|volume\.trimast\.io)\//;

function metadataOf({ metadata }: TypedObject) {
  const { namespace, name, labels, annotations = {} } = metadata ?? {};
  const own = Object.entries(annotations).filter(([key]) => !ofBinding.test(key) && key !== transferAnnotation);
  return { namespace, name, labels, annotations: Object.fromEntries(own) };
}

export function claimObjectsOf(claim: PersistentVolumeClaim, volume: PersistentVolume | undefined): ClaimObjects {
  return {
    claim: { metadata: metadataOf(claim), spec: claim.spec },
    volume: volume && { metadata: metadataOf(volume), spec: volume.spec },
  };
}
