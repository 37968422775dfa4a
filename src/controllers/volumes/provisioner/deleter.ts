/**
 * Deletes dynamically provisioned volumes with the Delete reclaim policy through their driver once they are no longer
 * bound. The PersistentVolume remains until the driver has deleted the data. Under other policies, only the
 * provisioner's finalizer is removed from a terminating volume.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import { Controller } from '../../../gen/csi/v1/csi_pb.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { awaitCaches, confirm, readExactly } from '../../runtime/evidence.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { rewrite } from '../../shared/rewrite.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { Drivers } from '../drivers/drivers.ts';
import { Errands, onlyNodeOf } from '../drivers/errands.ts';
import { volumeFinalizer } from './request.ts';

const workers = 8;
/**
 * The recheck interval for a driver whose volumes Trimast does not delete, such as one with its own sidecar, which may
 * be removed later.
 */
const lookAgainMs = 60_000;
/** The retry delay after an unconfirmed deletion, which lets the cache or the binder catch up. */
const unconfirmedRetryMs = 1_000;

export function volumeDeleter(context: ControllerContext, call: CallDriver): Runnable {
  const { client } = context;
  const loop = new ControlLoop<PersistentVolume>(context, {
    resource: resources.persistentVolumes,
    kind: 'PersistentVolume',
    component: 'volume-provisioner',
  });
  loop.objects.addIndexer('endingOfDriver', (volume) => (isEnding(volume) ? [volume.spec!.csi!.driver] : []));
  const drivers = new Drivers(loop, call, (driver) => loop.objects.byIndex('endingOfDriver', driver));
  const attachments = loop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object, isGone }) =>
    isGone ? [object.spec.source.persistentVolumeName] : [],
  );
  attachments.addIndexer('volume', ({ spec }) => [spec.source.persistentVolumeName ?? '']);
  const deletions = new PendingWrites(loop.objects);
  loop.awaits(deletions);
  const errands = new Errands(loop);

  return loop.runs(
    workers,
    async (volume) => {
      const { csi, persistentVolumeReclaimPolicy: policy } = volume.spec ?? {};
      if (!isEnding(volume) || !csi) return undefined;
      if (policy !== 'Delete') return removeFinalizer(volume);
      // Wait until the volume is detached. The removal of each attachment requeues it.
      if (attachments.byIndex('volume', volume.metadata!.name!).length > 0) return undefined;
      return errands.begin(volume, {
        driver: csi.driver,
        node: onlyNodeOf(drivers.placesOf(volume)),
        work: async () => {
          if (!(await drivers.isOurs(csi.driver, 'provision'))) return { requeueAfterMs: lookAgainMs };
          return (await remove(volume)) ? undefined : { requeueAfterMs: unconfirmedRetryMs };
        },
        failed: async ({ message }) => loop.recorder.record(volume, 'Warning', 'VolumeFailedDelete', message),
      });
    },
    { concerns: isEnding },
  );

  /**
   * Deletes the volume's data and then its PersistentVolume. Returns false, without calling the driver, if a fresh
   * check does not confirm that the data should be deleted.
   */
  async function remove(volume: PersistentVolume): Promise<boolean> {
    const { csi } = volume.spec!;
    const { annotations = {} } = volume.metadata!;
    const { deletionSecretName, deletionSecretNamespace } = volumeAnnotations;
    const secrets = await drivers.secret(annotations[deletionSecretName], annotations[deletionSecretNamespace]);
    const places = drivers.placesOf(volume);
    if (!(await isSurelyUnwanted(volume))) return false;
    const request = { volumeId: csi!.volumeHandle, secrets };
    await drivers.ask(csi!.driver, places, Controller.method.deleteVolume, request, () => isSurelyUnwanted(volume));
    await removeFinalizer(volume);
    const { name = '', uid = '', deletionTimestamp } = volume.metadata!;
    if (!deletionTimestamp)
      await gone(client.delete(resources.persistentVolumes, { name }, { preconditions: { uid } }));
    // Delay further reconciles until the cache shows the deletion, so that a stale cache does not start it again.
    deletions.deleted(name, name, uid);
    return true;
  }

  /**
   * Whether the volume is still unattached, unused by its claim and due for deletion, according to the API server and
   * an up-to-date cache. A user may have rescued the volume while this call was queued behind a slow driver.
   */
  async function isSurelyUnwanted(volume: PersistentVolume): Promise<boolean> {
    await awaitCaches([attachments], volume);
    if (attachments.countByIndex('volume', volume.metadata!.name!) > 0) return false;
    const { namespace, name = '', uid } = volume.spec?.claimRef ?? {};
    const claim =
      uid &&
      (await readExactly<PersistentVolumeClaim>(client, resources.persistentVolumeClaims, { namespace, name, uid }));
    if (claim && claim.spec?.volumeName === volume.metadata?.name) return false;
    return confirm(
      client,
      resources.persistentVolumes,
      volume,
      (present) =>
        isEnding(present) &&
        present.spec?.persistentVolumeReclaimPolicy === 'Delete' &&
        present.spec.claimRef?.uid === uid,
    );
  }

  /** Removes the provisioner's finalizer from the PersistentVolume. */
  async function removeFinalizer({ metadata }: PersistentVolume): Promise<undefined> {
    await rewrite<PersistentVolume>(client, resources.persistentVolumes, { name: metadata!.name! }, (volume) => {
      const { finalizers = [] } = volume.metadata!;
      if (volume.metadata?.uid !== metadata?.uid || !finalizers.includes(volumeFinalizer)) return undefined;
      const others = finalizers.filter((one) => one !== volumeFinalizer);
      return { ...volume, metadata: { ...volume.metadata, finalizers: others } };
    });
  }
}

/**
 * Whether this is a dynamically provisioned volume that was released under the Delete policy, or that is terminating,
 * is not Bound and still has the provisioner's finalizer.
 */
function isEnding({ metadata, spec, status }: PersistentVolume): boolean {
  const isMade =
    spec?.csi !== undefined && metadata?.annotations?.[volumeAnnotations.provisionedBy] === spec.csi.driver;
  if (!isMade || status?.phase === 'Bound') return false;
  if (metadata?.deletionTimestamp !== undefined) return metadata.finalizers?.includes(volumeFinalizer) === true;
  return status?.phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Delete';
}
