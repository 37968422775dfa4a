/**
 * Warns about files of one volume whose paths are equal or nested, because the later file hides the earlier one or the
 * volume cannot be created. Also warns about empty sources in a projected volume.
 */
import type { Volume, VolumeProjection } from '../../generated/types/core-v1.ts';
import { certificatePaths } from './validate-certificate-sources.ts';

interface PlacedPath {
  readonly path: string;
  /** The projected source that the path comes from. Empty if the volume is not a projected volume. */
  readonly source: string;
}

type Items = readonly { readonly path: string }[] | undefined;

export function overlappingPathWarnings(volumes: readonly Volume[]): string[] {
  return volumes.flatMap((volume) => {
    const { name, configMap, secret, downwardAPI, projected } = volume;
    const warn = (kind: string, paths: readonly PlacedPath[]) =>
      overlaps(paths).map((text) => `volume "${name}" (${kind}): overlapping paths: ${text}`);
    return [
      ...warn(`ConfigMap "${configMap?.name ?? ''}"`, placed(configMap?.items)),
      ...warn(`Secret "${secret?.secretName ?? ''}"`, placed(secret?.items)),
      ...warn('DownwardAPI', placed(downwardAPI?.items)),
      ...(projected?.sources ?? [])
        .filter((source) => Object.keys(source).length === 0)
        .map(() => `volume "${name}" (Projected) has no sources provided`),
      ...warn('Projected', (projected?.sources ?? []).flatMap(projectedPaths)),
    ];
  });
}

function projectedPaths(source: VolumeProjection): PlacedPath[] {
  const { configMap, secret, downwardAPI, serviceAccountToken, clusterTrustBundle: bundle } = source;
  return [
    ...placed(configMap?.items, `ConfigMap "${configMap?.name ?? ''}"`),
    ...placed(secret?.items, `Secret "${secret?.name ?? ''}"`),
    ...placed(downwardAPI?.items, 'DownwardAPI'),
    ...placed(serviceAccountToken && [serviceAccountToken], 'ServiceAccountToken'),
    ...placed(bundle && [bundle], `ClusterTrustBundle "${bundle?.name ?? bundle?.signerName ?? ''}"`),
    ...placed(
      certificatePaths(source.podCertificate).map((path) => ({ path })),
      'PodCertificate',
    ),
  ];
}

function placed(items: Items, source = ''): PlacedPath[] {
  return (items ?? []).map(({ path }) => ({ path: path.replace(/\/+$/, ''), source }));
}

function overlaps(paths: readonly PlacedPath[]): string[] {
  const isWithin = (inner: string, outer: string) => `${inner}/`.startsWith(`${outer}/`);
  return paths.flatMap((one, index) =>
    paths
      .slice(0, index)
      .filter(({ path }) => path !== '' && one.path !== '' && (isWithin(path, one.path) || isWithin(one.path, path)))
      .map((other) => `${show(one)} with ${show(other)}`),
  );
}

function show({ path, source }: PlacedPath): string {
  return source === '' ? `"${path}"` : `"${path}" (${source})`;
}
