/**
 * Warnings for fields that are stored but have no effect. The fields are not rejected, because existing workloads that
 * set them could then no longer replace their pods. `support.test.ts` checks that every field of pods, Services and
 * workloads is classified.
 */
import type { PersistentVolumeClaimSpec, PodSpec, Volume } from '../generated/types/core-v1.ts';
import { containersOf } from '../kinds/pod/placed-containers.ts';

/**
 * Volume sources that Kubernetes supports, but Trimast's agent cannot mount. Sources that Kubernetes has retired get
 * Kubernetes' deprecation warnings instead.
 */
const unsupportedSources = [
  'awsElasticBlockStore',
  'azureDisk',
  'azureFile',
  'cinder',
  'fc',
  'flexVolume',
  'gcePersistentDisk',
  'portworxVolume',
  'vsphereVolume',
] as const;

/** Returns warnings for the unsupported fields and volume sources of a pod spec. `field` is the path of the spec. */
export function unsupportedPodFields(spec: PodSpec, field: string): string[] {
  const windows = [{ container: spec, field }, ...containersOf(spec, field)].filter(
    ({ container }) => Object.keys(container.securityContext?.windowsOptions ?? {}).length > 0,
  );
  return [
    ...(spec.volumes ?? []).flatMap((volume, index) => unsupportedVolumeFields(volume, `${field}.volumes[${index}]`)),
    ...windows.map((one) => `${one.field}.securityContext.windowsOptions: has no effect; there are no Windows nodes`),
    ...(spec.workloadRef ? [`${field}.workloadRef: has no effect; Kubernetes removed this alpha field`] : []),
  ];
}

type VolumeSources = Partial<Record<(typeof unsupportedSources)[number], unknown>> & {
  readonly iscsi?: Pick<NonNullable<Volume['iscsi']>, 'chapAuthDiscovery'> | undefined;
};

/**
 * Returns warnings for unsupported volume sources and settings. `volume` is a pod's volume or a PersistentVolume's
 * spec.
 */
export function unsupportedVolumeFields(volume: VolumeSources, field: string): string[] {
  return [
    ...unsupportedSources
      .filter((source) => volume[source])
      .map((source) => `${field}.${source}: Trimast's agent cannot mount this volume; use a CSI driver`),
    ...(volume.iscsi?.chapAuthDiscovery
      ? [`${field}.iscsi.chapAuthDiscovery: has no effect; Trimast's agent logs in without discovery`]
      : []),
  ];
}

export function unsupportedClaimFields(spec: PersistentVolumeClaimSpec | undefined, field: string): string[] {
  return [
    ...(Object.keys(spec?.resources?.limits ?? {}).length > 0
      ? [`${field}.resources.limits: has no effect; the size of a volume follows resources.requests`]
      : []),
    ...(spec?.dataSourceRef?.namespace
      ? [`${field}.dataSourceRef.namespace: a data source in another namespace is not supported`]
      : []),
  ];
}
