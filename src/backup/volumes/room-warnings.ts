/**
 * Records a warning Event when a claim's snapshot may not fit, before a backup fails for that reason. A new or expanded
 * claim takes space from its neighbors, so the check covers every claim on its node that is backed up from a snapshot.
 * An unresponsive node is not retried, since failed backups show in the status anyway.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { backupResources, type VolumeBackup } from '../../api/volume-backups/types.ts';
import { EventRecorder } from '../../client/events.ts';
import { keyOf } from '../../client/object-cache.ts';
import { runWorkers, WorkQueue } from '../../client/work-queue.ts';
import { sourceAnnotations } from './consistency.ts';
import type { VolumeBackupContext } from './context.ts';
import { localVolumeOf } from './local-volume.ts';

/** Claims are often created in batches. */
const collectMs = 5_000;

export async function runRoomWarnings(context: VolumeBackupContext): Promise<void> {
  const { client, informers, call, signal, clock, logger } = context;
  const backups = informers.of<VolumeBackup>(backupResources.backups);
  const claims = informers.of<PersistentVolumeClaim>(resources.persistentVolumeClaims);
  const volumes = informers.of<PersistentVolume>(resources.persistentVolumes);
  if (!(await Promise.all([backups.synced, claims.synced, volumes.synced])).every(Boolean)) return;
  const events = new EventRecorder({ client, component: 'volume-backup-controller', logger, clock });
  const queue = new WorkQueue({ clock });
  const volumeOf = (claim: PersistentVolumeClaim | undefined) =>
    claim && localVolumeOf(claim, volumes.get(claim.spec?.volumeName ?? ''));
  const enqueue = (claim: PersistentVolumeClaim | undefined) => {
    const node = volumeOf(claim)?.node;
    if (node !== undefined) queue.addAfter(node, collectMs);
  };
  const capacityOf = ({ status }: PersistentVolumeClaim) => status?.capacity?.storage;
  backups.addHandler({ add: (backup) => enqueue(claims.get(keyOf(backup))) });
  claims.addHandler({ update: (claim, old) => void (capacityOf(claim) !== capacityOf(old) && enqueue(claim)) });
  await runWorkers(queue, 1, check, signal, logger);

  async function check(node: string): Promise<undefined> {
    for (const backup of backups.list()) {
      const claim = claims.get(keyOf(backup));
      const volume = volumeOf(claim);
      const consistency = claim?.metadata?.annotations?.[sourceAnnotations.consistency] ?? 'snapshot';
      if (!claim || volume?.node !== node || consistency !== 'snapshot') continue;
      const job = { type: 'inspect', volumeId: volume.volumeId, checksSnapshot: true } as const;
      const answer = await call(node, `room-${volume.volumeId}`, job).catch(() => undefined);
      if (!answer) return;
      if (answer.state !== 'done' || answer.result.snapshotShortage === undefined) continue;
      const advice = `Add a disk to the node, or choose another consistency mode with the annotation ${sourceAnnotations.consistency}`;
      const message = `Backups of the volume while it is in use will fail once the data outgrows the free space: ${answer.result.snapshotShortage}. ${advice}`;
      events.record(claim, 'Warning', 'NoRoomForSnapshot', message);
    }
  }
}
