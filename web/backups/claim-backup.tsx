import type { Target } from '../actions/action.ts';
import { AdviceCard } from '../cluster/advice-card.tsx';
import { listPath, useLiveObjects } from '../parts/use-live-objects.ts';
import { nowMs } from '../text/now.ts';
import { adviseOnVolume, backupKind, type VolumeBackup } from './problems.ts';

/** The backup status of a PersistentVolumeClaim, if it is backed up. */
export function ClaimBackup({ object }: Target) {
  const { name, namespace = '' } = object.metadata;
  const [backup] = useLiveObjects<VolumeBackup>(listPath(backupKind, namespace), `metadata.name=${name}`) ?? [];
  return backup ? <AdviceCard title="Backup" advice={[adviseOnVolume(backup, nowMs.value)]} /> : null;
}
