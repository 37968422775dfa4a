/** core/v1 PersistentVolumeClaim. */
import type { PersistentVolumeClaim } from '../../generated/types/core-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { unset } from '../../table/format.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { shortAccessModes } from '../volume/access-modes.ts';
import { persistentVolumeClaimStrategy } from './strategy.ts';

const kind = { group: '', version: 'v1', kind: 'PersistentVolumeClaim' } as const;
const betaClass = 'volume.beta.kubernetes.io/storage-class';

export const persistentVolumeClaimDefinition = defineKind({
  ...kind,
  resource: 'persistentvolumeclaims',
  namespaced: true,
  shortNames: ['pvc'],
  subresources: [statusSubresource(kind)],
  strategy: persistentVolumeClaimStrategy,
  allColumns: [
    nameColumn,
    column<PersistentVolumeClaim>('Status', 'The current phase.', ({ metadata, status }) =>
      metadata?.deletionTimestamp ? 'Terminating' : (status?.phase ?? ''),
    ),
    column<PersistentVolumeClaim>('Volume', 'The bound volume.', ({ spec }) => spec?.volumeName ?? ''),
    column<PersistentVolumeClaim>('Capacity', 'The size of the volume.', ({ spec, status }) =>
      spec?.volumeName ? String(status?.capacity?.storage ?? '0') : '',
    ),
    column<PersistentVolumeClaim>('Access Modes', 'The access modes of the bound volume.', ({ spec, status }) =>
      spec?.volumeName ? shortAccessModes(status?.accessModes) : '',
    ),
    column<PersistentVolumeClaim>(
      'StorageClass',
      'The name of the StorageClass.',
      ({ metadata, spec }) => metadata?.annotations?.[betaClass] ?? spec?.storageClassName ?? '',
    ),
    column<PersistentVolumeClaim>(
      'VolumeAttributesClass',
      'The name of the VolumeAttributesClass.',
      ({ spec }) => spec?.volumeAttributesClassName ?? unset,
    ),
    ageColumn,
    column<PersistentVolumeClaim>(
      'VolumeMode',
      'The volume mode: Filesystem or Block.',
      ({ spec }) => spec?.volumeMode ?? unset,
      {
        priority: 1,
      },
    ),
  ],
});
