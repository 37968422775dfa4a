/** core/v1 PersistentVolume. */
import type { PersistentVolume } from '../../generated/types/core-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { unset } from '../../table/format.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { shortAccessModes } from '../volume/access-modes.ts';
import { persistentVolumeStrategy } from './strategy.ts';

const kind = { group: '', version: 'v1', kind: 'PersistentVolume' } as const;
const betaClass = 'volume.beta.kubernetes.io/storage-class';

export const persistentVolumeDefinition = defineKind({
  ...kind,
  resource: 'persistentvolumes',
  namespaced: false,
  shortNames: ['pv'],
  subresources: [statusSubresource(kind)],
  strategy: persistentVolumeStrategy,
  allColumns: [
    nameColumn,
    column<PersistentVolume>('Capacity', 'The size of the volume.', ({ spec }) =>
      String(spec?.capacity?.storage ?? '0'),
    ),
    column<PersistentVolume>('Access Modes', 'The access modes of the volume.', ({ spec }) =>
      shortAccessModes(spec?.accessModes),
    ),
    column<PersistentVolume>(
      'Reclaim Policy',
      'What happens to the volume when its claim is deleted.',
      ({ spec }) => spec?.persistentVolumeReclaimPolicy ?? '',
    ),
    column<PersistentVolume>('Status', 'The current phase.', ({ metadata, status }) =>
      metadata?.deletionTimestamp ? 'Terminating' : (status?.phase ?? ''),
    ),
    column<PersistentVolume>('Claim', 'The bound claim.', ({ spec }) =>
      spec?.claimRef ? `${spec.claimRef.namespace ?? ''}/${spec.claimRef.name ?? ''}` : '',
    ),
    column<PersistentVolume>(
      'StorageClass',
      'The name of the StorageClass.',
      ({ metadata, spec }) => metadata?.annotations?.[betaClass] ?? spec?.storageClassName ?? '',
    ),
    column<PersistentVolume>(
      'VolumeAttributesClass',
      'The name of the VolumeAttributesClass.',
      ({ spec }) => spec?.volumeAttributesClassName ?? unset,
    ),
    column<PersistentVolume>(
      'Reason',
      'The reason for the current phase, such as a failure.',
      ({ status }) => status?.reason ?? '',
    ),
    ageColumn,
    column<PersistentVolume>(
      'VolumeMode',
      'The volume mode: Filesystem or Block.',
      ({ spec }) => spec?.volumeMode ?? unset,
      {
        priority: 1,
      },
    ),
  ],
});
