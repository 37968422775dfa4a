/**
 * Warnings about deprecated, ineffective or unsupported settings of volumes and claims. Those that Kubernetes also
 * gives use its wording.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../generated/types/core-v1.ts';
import { canonicalQuantity, milliValue, parseQuantity } from '../../meta/quantity.ts';
import { unsupportedClaimFields, unsupportedVolumeFields } from '../../support/unsupported-fields.ts';
import { nodeTermWarnings } from '../node-label-warnings.ts';

const classAnnotation = 'volume.beta.kubernetes.io/storage-class';
const classMessage = 'deprecated since v1.8; use "storageClassName" attribute instead';

/** Maps the field name of each removed or disabled volume type to its warning. */
export const oldVolumes: Readonly<Record<string, string>> = {
  photonPersistentDisk: 'deprecated in v1.11, non-functional in v1.16+',
  gitRepo: 'deprecated in v1.11, and disabled by default in v1.33+',
  scaleIO: 'deprecated in v1.16, non-functional in v1.22+',
  flocker: 'deprecated in v1.22, non-functional in v1.25+',
  storageos: 'deprecated in v1.22, non-functional in v1.25+',
  quobyte: 'deprecated in v1.22, non-functional in v1.25+',
  glusterfs: 'deprecated in v1.25, non-functional in v1.26+',
  cephfs: 'deprecated in v1.28, non-functional in v1.31+',
  rbd: 'deprecated in v1.28, non-functional in v1.31+',
};

/** Warns if the volume is of a removed or disabled type. `field` is the path of the volume. */
export function oldVolumeWarnings(volume: object, field: string): string[] {
  return Object.keys(volume).flatMap((source) => {
    if (!Object.hasOwn(oldVolumes, source)) return [];
    // Kubernetes spells this field as `storageOS` in the warning.
    return [`${field}.${source === 'storageos' ? 'storageOS' : source}: ${oldVolumes[source]}`];
  });
}

/** Warns about fractional byte values, such as `512m` of memory where `512Mi` was meant. */
export function fractionWarnings(
  resources: Readonly<Record<string, string | number>> | undefined,
  field: string,
  names: readonly string[],
): string[] {
  return names.flatMap((name) => {
    if (resources?.[name] === undefined) return [];
    const text = String(resources[name]);
    if (milliValue(parseQuantity(text)) % 1000 === 0) return [];
    return [`${field}[${name}]: fractional byte value "${canonicalQuantity(text)}" is invalid, must be an integer`];
  });
}

export function claimSpecWarnings(spec: PersistentVolumeClaim['spec'], field: string): string[] {
  return [
    ...fractionWarnings(spec?.resources?.requests, `${field}.resources.requests`, ['storage']),
    ...fractionWarnings(spec?.resources?.limits, `${field}.resources.limits`, ['storage']),
    ...unsupportedClaimFields(spec, field),
  ];
}

export function claimWarnings({ metadata, spec }: PersistentVolumeClaim): string[] {
  const old = metadata?.annotations?.[classAnnotation] !== undefined;
  return [
    ...(old ? [`metadata.annotations[${classAnnotation}]: ${classMessage}`] : []),
    ...claimSpecWarnings(spec, 'spec'),
  ];
}

const annotations: readonly (readonly [string, string])[] = [
  [classAnnotation, classMessage],
  ['volume.beta.kubernetes.io/mount-options', 'deprecated since v1.31; use "mountOptions" attribute instead'],
];

export function persistentVolumeWarnings({ metadata, spec = {} }: PersistentVolume): string[] {
  const terms = spec.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  return [
    ...annotations.flatMap(([key, message]) =>
      metadata?.annotations?.[key] === undefined ? [] : [`metadata.annotations[${key}]: ${message}`],
    ),
    ...(spec.persistentVolumeReclaimPolicy === 'Recycle'
      ? [
          'spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.',
        ]
      : []),
    ...terms.flatMap((term, index) => nodeTermWarnings(term, `spec.nodeAffinity.required.nodeSelectorTerms[${index}]`)),
    ...oldVolumeWarnings(spec, 'spec'),
    ...unsupportedVolumeFields(spec, 'spec'),
  ];
}
