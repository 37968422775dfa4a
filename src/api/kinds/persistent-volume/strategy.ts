/** The PersistentVolume strategy. */
import type { PersistentVolume } from '../../generated/types/core-v1.ts';
import { timestampOf } from '../../meta/timestamp.ts';
import { sayNull } from '../said-null.ts';
import { keepAllButStatus, keepStatus, typedStrategy } from '../strategy.ts';
import { persistentVolumeWarnings } from '../volume/warnings.ts';
import { validatePersistentVolume, validatePersistentVolumeUpdate } from './validate.ts';
import { validateIscsi } from './validate-iscsi.ts';

export const persistentVolumeStrategy = typedStrategy<PersistentVolume>({
  setDefaults({ spec }) {
    if (!spec) return;
    spec.persistentVolumeReclaimPolicy ||= 'Retain';
    spec.volumeMode ||= 'Filesystem';
    sayNull(spec.azureFile, 'secretNamespace');
    if (spec.hostPath) spec.hostPath.type ??= '';
  },
  prepareForCreate(volume, { nowMs }) {
    volume.status = { phase: 'Pending', lastPhaseTransitionTime: timestampOf(nowMs) };
  },
  prepareForUpdate: keepStatus,
  prepareForStatusUpdate(volume, old, { nowMs }) {
    keepAllButStatus(volume, old);
    const { status } = volume;
    if (!status) return;
    // Record the time of a phase change, unless the client supplied a new time.
    const before = old.status?.lastPhaseTransitionTime;
    if (status.phase !== old.status?.phase) {
      if (!status.lastPhaseTransitionTime || status.lastPhaseTransitionTime === before) {
        status.lastPhaseTransitionTime = timestampOf(nowMs);
      }
    } else if (!status.lastPhaseTransitionTime && before) status.lastPhaseTransitionTime = before;
  },
  warnings: persistentVolumeWarnings,
  validate: validatePersistentVolume,
  // `validateIscsi` runs only on create, so that a stored volume that would fail it can still be updated and deleted.
  validateCreate: ({ spec }) => (spec?.iscsi ? validateIscsi(spec.iscsi, 'spec.iscsi') : []),
  validateUpdate: validatePersistentVolumeUpdate,
  validateStatusUpdate: () => [],
});
