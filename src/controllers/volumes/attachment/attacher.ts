/**
 * Attaches and detaches volumes by calling their CSI driver, in place of the external-attacher sidecar. If the driver
 * has an attach operation, a finalizer keeps the VolumeAttachment until its volume is detached.
 */

import type { PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import type { Informer } from '../../../client/informer.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { Controller } from '../../../gen/csi/v1/csi_pb.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { confirm } from '../../runtime/evidence.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { isDeleting } from '../../shared/owners.ts';
import { rewriteExactly } from '../../shared/rewrite.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, type DriverPlace, Drivers } from '../drivers/drivers.ts';
import { Errands } from '../drivers/errands.ts';
import { capability } from '../provisioner/request.ts';

const workers = 8;
/**
 * The recheck interval for a driver whose volumes Trimast does not attach, such as one with its own sidecar, which may
 * be removed later.
 */
const lookAgainMs = 60_000;
/** Records the driver's ID for the node, so that the volume can be detached after the node is deleted. */
const nodeIdAnnotation = 'csi.alpha.kubernetes.io/node-id';

export function volumeAttacherController(context: ControllerContext, call: CallDriver): Runnable {
  return new Attacher(context, call).runs();
}

class Attacher {
  readonly #context: ControllerContext;
  readonly #client: ApiClient;
  readonly #loop: ControlLoop<VolumeAttachment>;
  readonly #drivers: Drivers;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #pods: Informer<Pod>;
  readonly #errands: Errands;
  readonly #writes: PendingWrites<VolumeAttachment>;

  constructor(context: ControllerContext, call: CallDriver) {
    this.#context = context;
    this.#client = context.client;
    this.#loop = new ControlLoop<VolumeAttachment>(context, {
      resource: resources.volumeAttachments,
      kind: 'VolumeAttachment',
      component: 'attachdetach-controller',
    });
    this.#loop.objects.addIndexer('driver', ({ spec }) => [spec.attacher]);
    this.#drivers = new Drivers(this.#loop, call, (driver) => this.#loop.objects.byIndex('driver', driver));
    this.#loop.objects.addIndexer('volume', ({ spec }) => [spec.source.persistentVolumeName ?? '']);
    this.#volumes = this.#loop.watches<PersistentVolume>(resources.persistentVolumes, ({ object, old }) =>
      old ? [] : this.#loop.objects.byIndex('volume', object.metadata!.name!),
    );
    this.#pods = this.#loop.watches<Pod>(resources.pods);
    this.#pods.addIndexer('claim', claimsOf);
    this.#errands = new Errands(this.#loop);
    this.#writes = new PendingWrites(this.#loop.objects);
    this.#loop.awaits(this.#writes);
  }

  runs(): Runnable {
    return this.#loop.runs(workers, (attachment) => this.#reconcile(attachment));
  }

  async #reconcile(attachment: VolumeAttachment): Promise<ReconcileResult | undefined> {
    const { deletionTimestamp } = attachment.metadata!;
    const { attacher, source } = attachment.spec;
    const volume = this.#volumes.get(source.persistentVolumeName ?? '');
    if (deletionTimestamp ? !isOurs(attachment) : attachment.status?.attached || !volume) return undefined;
    return this.#errands.begin(attachment, {
      driver: attacher,
      work: async () => {
        if (!(await this.#drivers.isOurs(attacher, 'attach'))) return { requeueAfterMs: lookAgainMs };
        const isDone = await (deletionTimestamp ? this.#detach(attachment, volume) : this.#attach(attachment, volume!));
        return isDone ? undefined : 'not yet';
      },
      failed: (error) => this.#reportFailure(attachment, volume, error.message),
    });
  }

  /**
   * Attaches the volume. Returns false, without asking the driver to attach it, if the VolumeAttachment turns out to be
   * gone or being deleted when its finalizer is added.
   */
  async #attach(attachment: VolumeAttachment, volume: PersistentVolume): Promise<boolean> {
    const { attacher: driver, nodeName } = attachment.spec;
    const { csi, accessModes, volumeMode, mountOptions } = volume.spec!;
    const { controller } = (await this.#drivers.abilities(driver))!;
    let attachmentMetadata: Record<string, string> = {};
    if (controller.has(ControllerCan.PUBLISH_UNPUBLISH_VOLUME)) {
      const nodeId = this.#drivers.nodeId(driver, nodeName);
      if (nodeId === undefined) throw new Error(`driver "${driver}" is not registered on node "${nodeName}"`);
      // Add the finalizer before calling the driver, so that a possibly attached volume is always detached later.
      if (!(await this.#mark(attachment, nodeId))) return false;
      const { name, namespace } = csi!.controllerPublishSecretRef ?? {};
      const answer = await this.#drivers.ask(
        driver,
        this.#places(driver, nodeName, volume),
        Controller.method.controllerPublishVolume,
        {
          volumeId: csi!.volumeHandle,
          nodeId,
          volumeCapability: capability(accessModes?.[0], volumeMode, csi!.fsType ?? '', mountOptions ?? []),
          readonly: csi!.readOnly === true && controller.has(ControllerCan.PUBLISH_READONLY),
          secrets: await this.#drivers.secret(name, namespace),
          volumeContext: csi!.volumeAttributes ?? {},
        },
        () => confirm(this.#client, resources.volumeAttachments, attachment, (present) => !isDeleting(present)),
      );
      attachmentMetadata = answer.publishContext;
    }
    await this.#writeStatus(attachment, () => ({
      attached: true,
      ...(Object.keys(attachmentMetadata).length > 0 && { attachmentMetadata }),
    }));
    const message = `AttachVolume.Attach succeeded for volume "${volume.metadata?.name}"`;
    for (const pod of this.#podsOf(attachment, volume))
      this.#loop.recorder.record(pod, 'Normal', 'SuccessfulAttachVolume', message);
    return true;
  }

  /**
   * Detaches the volume, if its PersistentVolume exists and a node ID is recorded, and removes the finalizer. Returns
   * false, without calling the driver, if the cached VolumeAttachment turns out to be stale.
   */
  async #detach(attachment: VolumeAttachment, cached: PersistentVolume | undefined): Promise<boolean> {
    const { attacher: driver, nodeName, source } = attachment.spec;
    const name = source.persistentVolumeName;
    const volume =
      cached ??
      (name ? await gone(this.#client.get<PersistentVolume>(resources.persistentVolumes, { name })) : undefined);
    const nodeId = attachment.metadata?.annotations?.[nodeIdAnnotation];
    if (volume && nodeId !== undefined) {
      const { volumeHandle, controllerPublishSecretRef: ref } = volume.spec!.csi!;
      const secrets = await this.#drivers.secret(ref?.name, ref?.namespace);
      const request = { volumeId: volumeHandle, nodeId, secrets };
      const where = this.#places(driver, nodeName, volume);
      // Confirm that this VolumeAttachment still exists. A later one for the same volume and node has the same name,
      // and may be in use.
      const isWanted = () => confirm(this.#client, resources.volumeAttachments, attachment, isDeleting);
      if (!(await isWanted())) return false;
      await this.#drivers.ask(driver, where, Controller.method.controllerUnpublishVolume, request, isWanted);
    }
    const finalizer = finalizerOf(attachment);
    await this.#change(attachment, (current) => {
      const finalizers = current.metadata?.finalizers?.filter((one) => one !== finalizer);
      return { ...current, metadata: { ...current.metadata, finalizers } };
    });
    return true;
  }

  /**
   * Returns the nodes through which to call the driver: those that can reach the volume, or else all of the driver's
   * nodes. The target node comes first if it is among them and ready, and unready nodes come last.
   */
  #places(driver: string, nodeName: string, volume: PersistentVolume): DriverPlace[] {
    const able = this.#drivers.placesOf(volume);
    const all = able.length > 0 ? able : this.#drivers.places(driver);
    const own = all.filter(({ node, isReady }) => node === nodeName && isReady);
    return [...own, ...all.filter((place) => !own.includes(place))];
  }

  /**
   * Adds the finalizer and the node ID. Returns false if the VolumeAttachment is gone or being deleted, because nothing
   * would then detach the volume.
   */
  async #mark(attachment: VolumeAttachment, nodeId: string): Promise<boolean> {
    const marked = await this.#change(attachment, (current) => {
      if (isOurs(current) || isDeleting(current)) return undefined;
      const { finalizers = [], annotations } = current.metadata!;
      const metadata = {
        ...current.metadata,
        finalizers: [...finalizers, finalizerOf(attachment)],
        annotations: { ...annotations, [nodeIdAnnotation]: nodeId },
      };
      return { ...current, metadata };
    });
    return marked !== undefined && !isDeleting(marked);
  }

  async #reportFailure(attachment: VolumeAttachment, volume: PersistentVolume | undefined, why: string): Promise<void> {
    const error = { message: why.slice(0, 1024), time: new Date(this.#context.clock.nowMs()).toISOString() };
    const isDetaching = attachment.metadata?.deletionTimestamp !== undefined;
    await this.#writeStatus(attachment, (status) => ({
      ...status,
      attached: status?.attached ?? false,
      ...(isDetaching ? { detachError: error } : { attachError: error }),
    }));
    if (isDetaching || !volume) return;
    const message = `AttachVolume.Attach failed for volume "${volume.metadata?.name}" : ${why}`;
    for (const pod of this.#podsOf(attachment, volume))
      this.#loop.recorder.record(pod, 'Warning', 'FailedAttachVolume', message);
  }

  async #writeStatus(
    attachment: VolumeAttachment,
    next: (status: VolumeAttachment['status']) => VolumeAttachment['status'],
  ): Promise<void> {
    await this.#change(attachment, (current) => ({ ...current, status: next(current.status) }), 'status');
  }

  /** Updates the VolumeAttachment. The next reconcile waits until the cache shows the write. */
  async #change(
    attachment: VolumeAttachment,
    next: (current: VolumeAttachment) => VolumeAttachment | undefined,
    subresource?: string,
  ): Promise<VolumeAttachment | undefined> {
    const written = await rewriteExactly(this.#client, resources.volumeAttachments, attachment, next, subresource);
    if (written) this.#writes.created(attachment.metadata!.name!, written);
    return written;
  }

  #podsOf({ spec: { nodeName } }: VolumeAttachment, { spec }: PersistentVolume): Pod[] {
    const users = this.#pods.byIndex('claim', `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`);
    return users.filter((pod) => pod.spec?.nodeName === nodeName);
  }
}

/**
 * Returns the finalizer that external-attacher also uses, so that it and this controller can take over from each other.
 */
function finalizerOf({ spec }: VolumeAttachment): string {
  return `external-attacher/${spec.attacher.replace(/[^a-zA-Z0-9-]/g, '-')}`;
}

function isOurs(attachment: VolumeAttachment): boolean {
  return attachment.metadata?.finalizers?.includes(finalizerOf(attachment)) === true;
}
