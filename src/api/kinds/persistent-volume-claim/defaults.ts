/** Applies defaults in place to PersistentVolumeClaims and to claim templates. */
import type { PersistentVolumeClaim, PersistentVolumeClaimSpec } from '../../generated/types/core-v1.ts';
import { sayNull } from '../said-null.ts';

export function setClaimDefaults({ spec }: Pick<PersistentVolumeClaim, 'spec'>): void {
  if (!spec) return;
  spec.volumeMode ||= 'Filesystem';
  sayNull(spec.dataSource, 'apiGroup');
  sayNull(spec.dataSourceRef, 'apiGroup');
}

/**
 * If only one of `dataSource` and `dataSourceRef` is set, copies it to the other, in place. A `dataSourceRef` with a
 * namespace is not copied.
 */
export function normalizeDataSources(spec: PersistentVolumeClaimSpec | undefined): void {
  if (!spec) return;
  if (spec.dataSource && !spec.dataSourceRef) {
    spec.dataSourceRef = { ...spec.dataSource };
    return;
  }
  if (spec.dataSource || !spec.dataSourceRef || spec.dataSourceRef.namespace) return;
  const { apiGroup, kind, name } = spec.dataSourceRef;
  spec.dataSource = { ...(apiGroup !== undefined && { apiGroup }), kind, name };
}

/**
 * Deletes a `dataSource` that is neither a claim nor a snapshot. As in Kubernetes, this is not an error; other sources
 * must be given in `dataSourceRef`.
 */
export function dropForeignSource(spec: PersistentVolumeClaimSpec | undefined): void {
  const source = spec?.dataSource;
  if (!source) return;
  const isClaim = !source.apiGroup && source.kind === 'PersistentVolumeClaim';
  const isSnapshot = source.apiGroup === 'snapshot.storage.k8s.io' && source.kind === 'VolumeSnapshot';
  if (!isClaim && !isSnapshot) delete spec.dataSource;
}
