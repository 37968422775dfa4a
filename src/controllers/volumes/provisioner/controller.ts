/**
 * Makes volumes for claims whose class names a CSI driver, and deletes them when they are released: what external-provisioner does elsewhere. A volume is named
 * after its claim, so a pass that ended anywhere is completed by the next one, and nobody makes two.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { StorageClass, VolumeAttributesClass } from '../../../api/generated/types/storage-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import { claimClass, makingFinalizer, volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import { snapshotResources, type VolumeSnapshot } from '../../../api/volume-snapshots/types.ts';
import type { Informer } from '../../../client/informer.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { Controller, type Volume } from '../../../gen/csi/v1/csi_pb.ts';
import { nodeLossOf } from '../../../volume-lease/terms.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { rewriteExactly } from '../../shared/rewrite.ts';
import { attributesClasses, mutableParameters } from '../drivers/attributes-class.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, type DriverPlace, Drivers, isRefusal, nodeOfDisk, PluginCan } from '../drivers/drivers.ts';
import { Errands } from '../drivers/errands.ts';
import { restoredBy } from '../snapshots/plan.ts';
import { ContentNotReady, type ContentSources, contentOf, SnapshotsToCome, sourceOf } from './content.ts';
import { volumeDeleter } from './deleter.ts';
import { planPlaces } from './places.ts';
import { createRequest, secretRef, volumeNameOf, volumeOf, withDefaultFsType } from './request.ts';

const workers = 8;
/** Whose work it is may change. */
const lookAgainMs = 60_000;
const giveUpMs = 2 * 60_000;

/** A volume as a driver is asked for it. */
interface Order {
  /** On whose own disk it is to lie: the claim says so before the driver is asked, for no other node would know of it. */
  readonly node: string | undefined;
  /** It is to have the data of another one. */
  readonly hasContent: boolean;
  /** With the defaults for its driver. */
  readonly storageClass: StorageClass;
  /** Asked again, the driver answers with the same one. @throws RpcError */
  create(): Promise<Volume | undefined>;
  /** @throws RpcError */
  delete(volume: Volume): Promise<void>;
}

export function volumeProvisionerController(context: ControllerContext, call: CallDriver): Runnable {
  const making = new Provisioner(context, call).runs();
  const deleting = volumeDeleter(context, call);
  return { run: async () => void (await Promise.all([making.run(), deleting.run()])) };
}

class Provisioner {
  readonly #context: ControllerContext;
  readonly #client: ApiClient;
  readonly #loop: ControlLoop<PersistentVolumeClaim>;
  readonly #drivers: Drivers;
  readonly #classes: Informer<StorageClass>;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #sources: ContentSources;
  readonly #snapshotsToCome: SnapshotsToCome;
  readonly #writes: PendingWrites<PersistentVolume>;
  readonly #claimWrites: PendingWrites<PersistentVolumeClaim>;
  readonly #errands: Errands;

  constructor(context: ControllerContext, call: CallDriver) {
    this.#context = context;
    this.#client = context.client;
    this.#loop = new ControlLoop<PersistentVolumeClaim>(context, {
      resource: resources.persistentVolumeClaims,
      kind: 'PersistentVolumeClaim',
      component: 'volume-provisioner',
    });
    this.#loop.objects.addIndexer('provisioner', (claim) => (isWaiting(claim) ? [provisionerOf(claim)!] : []));
    this.#drivers = new Drivers(this.#loop, call, (driver) => this.#loop.objects.byIndex('provisioner', driver));
    this.#classes = this.#loop.watches<StorageClass>(resources.storageClasses);
    this.#volumes = this.#loop.watches<PersistentVolume>(resources.persistentVolumes);
    this.#sources = {
      client: this.#client,
      claims: this.#loop.objects,
      volumes: this.#volumes,
      drivers: this.#drivers,
    };
    this.#loop.objects.addIndexer('restoredSnapshot', restoredBy);
    this.#snapshotsToCome = new SnapshotsToCome(
      () => context.informers.of<VolumeSnapshot>(snapshotResources.snapshots),
      (snapshot) => this.#loop.wake(this.#loop.objects.byIndex('restoredSnapshot', snapshot)),
    );
    this.#writes = new PendingWrites(this.#volumes);
    this.#loop.awaits(this.#writes);
    this.#claimWrites = new PendingWrites(this.#loop.objects);
    this.#loop.awaits(this.#claimWrites);
    this.#volumes.addIndexer('inUseAs', ({ spec }) => (spec?.csi ? [volumeInUse(spec.csi)] : []));
    this.#errands = new Errands(this.#loop);
  }

  runs(): Runnable {
    return this.#loop.runs(workers, (claim) => this.#reconcile(claim), {
      concerns: (claim) => isWaiting(claim) || isToBeSent(claim) || isInTheMaking(claim),
    });
  }

  async #reconcile(claim: PersistentVolumeClaim): Promise<ReconcileResult | undefined> {
    const storageClass = this.#classes.get(claimClass(claim));
    const { provisioner: driver = '', volumeBindingMode } = storageClass ?? {};
    const node = claim.metadata?.annotations?.[volumeAnnotations.selectedNode];
    if (isInTheMaking(claim) && (claim.metadata?.deletionTimestamp || claim.spec?.volumeName))
      return this.#errands.begin(claim, {
        driver,
        node,
        work: () => this.#clear(claim, storageClass),
        failed: (error) => this.#tellLeftover(claim, error),
      });
    if (volumeBindingMode === 'WaitForFirstConsumer' && node === undefined) {
      if (isToBeSent(claim)) await this.#tellContentNode(claim, driver);
      return undefined;
    }
    if (!isWaiting(claim) || !storageClass || provisionerOf(claim) !== driver) return undefined;
    if (this.#volumes.get(volumeNameOf(claim)) || this.#drivers.places(driver).length === 0) return undefined;
    return this.#errands.begin(claim, {
      driver,
      node,
      work: () => this.#tryProvision(claim, storageClass),
      failed: (error) => this.#handleFailure(claim, storageClass, error),
    });
  }

  async #tryProvision(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<ReconcileResult | undefined> {
    const { provisioner: driver } = storageClass;
    if (!(await this.#drivers.isOurs(driver, 'provision'))) {
      const problem = await this.#drivers.sidecarProblem(driver, 'provision');
      if (problem) this.#tellFailure(claim, storageClass, new Error(problem));
      return { requeueAfterMs: lookAgainMs };
    }
    try {
      await this.#provision(claim, storageClass);
      return undefined;
    } catch (error) {
      if (!(error instanceof ContentNotReady)) throw error;
      this.#snapshotsToCome.follow();
      this.#tellFailure(claim, storageClass, error);
      return { requeueAfterMs: lookAgainMs };
    }
  }

  async #handleFailure(claim: PersistentVolumeClaim, storageClass: StorageClass, error: Error): Promise<void> {
    const node = claim.metadata?.annotations?.[volumeAnnotations.selectedNode];
    this.#tellFailure(claim, storageClass, error);
    const isGone = node !== undefined && !this.#drivers.hasNode(node);
    if (hasNoRoom(error) || isGone) await this.#chooseAnotherNode(claim);
  }

  #tellFailure(claim: PersistentVolumeClaim, { metadata }: StorageClass, { message }: Error): void {
    const why = `failed to provision volume with StorageClass "${metadata?.name}": ${message}`;
    this.#loop.recorder.record(claim, 'Warning', 'ProvisioningFailed', why);
  }

  async #provision(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<void> {
    // Before anything is made: a word that is not known is refused.
    nodeLossOf(storageClass);
    const orders = await this.#ordersFor(claim, storageClass);
    for (const order of orders) {
      // What is made must not be forgotten if this leader ends before there is an object for it.
      if (!(await this.#mark(claim, order.node))) return;
      try {
        await this.#make(claim, storageClass, order);
        return;
      } catch (error) {
        if (!hasNoRoom(error) || order === orders.at(-1)) throw error;
      }
    }
  }

  async #make(claim: PersistentVolumeClaim, storageClass: StorageClass, order: Order): Promise<void> {
    const { namespace, name } = claim.metadata!;
    const { provisioner: driver } = storageClass;
    const about = `volume for claim "${namespace}/${name}"`;
    this.#loop.recorder.record(claim, 'Normal', 'Provisioning', `driver "${driver}" is making a ${about}`);
    const volume = await order.create();
    if (!volume?.volumeId) throw new Error(`driver "${driver}" has answered without a volume`);
    const owner = this.#otherOwnerOf(volume, claim, driver);
    if (owner)
      throw new Error(`driver "${driver}" has answered with volume "${volume.volumeId}", which claim "${owner}" has`);
    if (order.hasContent && !volume.contentSource) {
      await order.delete(volume);
      throw new Error(`driver "${driver}" has made a volume that does not say whose data it has`);
    }
    const made = volumeOf(claim, order.storageClass, volume);
    try {
      this.#writes.created(keyOf(claim), await this.#client.create(resources.persistentVolumes, made));
    } catch (error) {
      // By an earlier pass.
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
    const message = `Successfully provisioned volume ${made.metadata?.name}`;
    this.#loop.recorder.record(claim, 'Normal', 'ProvisioningSucceeded', message);
  }

  /** One for each disk that will do, or for all nodes that reach the same. None: the scheduler has been told of another node. @throws Error when there can be no such volume */
  async #ordersFor(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<Order[]> {
    const { provisioner: driver, parameters = {} } = storageClass;
    const { plugin, controller } = (await this.#drivers.abilities(driver))!;
    if (!controller.has(ControllerCan.CREATE_DELETE_VOLUME)) throw new Error(`driver "${driver}" cannot make volumes`);
    const content = await contentOf(claim, driver, this.#sources);
    if (content && !controller.has(content.ability))
      throw new Error(`driver "${driver}" cannot make volumes with content`);
    const node = content?.node;
    const selected = claim.metadata?.annotations?.[volumeAnnotations.selectedNode];
    if (node !== undefined && selected !== undefined && selected !== node) {
      await this.#chooseAnotherNode(claim, node);
      return [];
    }
    const there = this.#drivers.places(driver).filter((place) => node === undefined || place.node === node);
    if (there.length === 0) throw new Error(`its data lies on node "${node}", and the driver is not there`);
    const places = planPlaces(claim, storageClass, there);
    const isLocal = plugin.has(PluginCan.VOLUME_ACCESSIBILITY_CONSTRAINTS);
    const secret = secretRef(parameters, 'provisioner', claim);
    const secrets = await this.#drivers.secret(secret?.name, secret?.namespace);
    const attributes = await this.#attributesOf(claim, driver, controller);
    const isDisk = controller.has(ControllerCan.PUBLISH_UNPUBLISH_VOLUME);
    const completed = isDisk ? withDefaultFsType(storageClass, claim) : storageClass;
    const orderAt = (where: readonly DriverPlace[]): Order => {
      const request = createRequest(claim, completed, isLocal ? distinct(where) : [], secrets, content);
      request.mutableParameters = attributes;
      return {
        storageClass: completed,
        node: nodeOfDisk(where),
        hasContent: content !== undefined,
        create: async () => (await this.#drivers.ask(driver, where, Controller.method.createVolume, request)).volume,
        delete: async ({ volumeId }) =>
          void (await this.#drivers.ask(driver, where, Controller.method.deleteVolume, { volumeId, secrets })),
      };
    };
    const areDisks = places.every((place) => nodeOfDisk([place]) !== undefined);
    return areDisks ? places.map((place) => orderAt([place])) : [orderAt(places)];
  }

  /** @throws Error when the claim's VolumeAttributesClass cannot be applied */
  async #attributesOf({ spec }: PersistentVolumeClaim, driver: string, can: ReadonlySet<ControllerCan>) {
    const name = spec?.volumeAttributesClassName;
    if (!name) return {};
    if (!can.has(ControllerCan.MODIFY_VOLUME)) throw new Error(`driver "${driver}" supports no VolumeAttributesClass`);
    return mutableParameters(
      name,
      await gone(this.#client.get<VolumeAttributesClass>(attributesClasses, { name })),
      driver,
    );
  }

  /** Whose volume it is, if the driver has given it to somebody else before. */
  #otherOwnerOf({ volumeId }: Volume, claim: PersistentVolumeClaim, driver: string): string | undefined {
    const known = this.#volumes.byIndex('inUseAs', volumeInUse({ driver, volumeHandle: volumeId }));
    const { claimRef } = known.find(({ metadata }) => metadata?.name !== volumeNameOf(claim))?.spec ?? {};
    return claimRef && `${claimRef.namespace}/${claimRef.name}`;
  }

  /** False: the claim is gone, is being deleted, or has got a volume. */
  async #mark(asked: PersistentVolumeClaim, node: string | undefined): Promise<boolean> {
    const { selectedNode } = volumeAnnotations;
    const needsVolume = ({ metadata, spec }: PersistentVolumeClaim) =>
      !metadata?.deletionTimestamp && !spec?.volumeName;
    const written = await this.#changeMetadata(asked, (claim) => {
      const { finalizers = [], annotations = {} } = claim.metadata!;
      const isMarked = isInTheMaking(claim) && (node === undefined || annotations[selectedNode] === node);
      if (!needsVolume(claim) || isMarked) return undefined;
      return {
        finalizers: [...new Set([...finalizers, makingFinalizer])],
        ...(node !== undefined && { annotations: { ...annotations, [selectedNode]: node } }),
      };
    });
    return written !== undefined && needsVolume(written);
  }

  /** The claim goes, or has its volume. What was made for it and has no object is asked for once more, so that the driver says which one that is. */
  async #clear(claim: PersistentVolumeClaim, storageClass: StorageClass | undefined): Promise<undefined> {
    const name = volumeNameOf(claim);
    const hasVolume = claim.spec?.volumeName || (await gone(this.#client.get(resources.persistentVolumes, { name })));
    if (!hasVolume && storageClass) {
      const [order] = await this.#ordersFor(claim, storageClass);
      // The claim names a disk before it is asked. Where it names none, to ask one would make a volume there.
      const isSelected = claim.metadata?.annotations?.[volumeAnnotations.selectedNode] !== undefined;
      if (order && (order.node === undefined || isSelected)) await this.#deleteLeftover(claim, storageClass, order);
    }
    await this.#unmark(claim);
  }

  async #deleteLeftover(claim: PersistentVolumeClaim, storageClass: StorageClass, order: Order): Promise<void> {
    const left = await order.create().catch((error: unknown) => {
      if (isRefusal(error)) return undefined;
      throw error;
    });
    if (left && !this.#otherOwnerOf(left, claim, storageClass.provisioner)) await order.delete(left);
  }

  /** A driver that does not come back does not keep the claim for ever. */
  async #tellLeftover(claim: PersistentVolumeClaim, { message }: Error): Promise<void> {
    const sinceMs = Date.parse(claim.metadata?.deletionTimestamp ?? '');
    const why = `a volume that may have been made for the claim cannot be deleted: ${message}`;
    this.#loop.recorder.record(claim, 'Warning', 'ProvisioningCleanupFailed', why);
    if (this.#context.clock.nowMs() - sinceMs > giveUpMs) await this.#unmark(claim);
  }

  async #unmark(known: PersistentVolumeClaim): Promise<void> {
    await this.#changeMetadata(known, (claim) =>
      isInTheMaking(claim)
        ? { finalizers: claim.metadata!.finalizers!.filter((one) => one !== makingFinalizer) }
        : undefined,
    );
  }

  async #changeMetadata(
    known: PersistentVolumeClaim,
    change: (claim: PersistentVolumeClaim) => PersistentVolumeClaim['metadata'],
  ): Promise<PersistentVolumeClaim | undefined> {
    const written = await rewriteExactly(this.#client, resources.persistentVolumeClaims, known, (claim) => {
      const changed = change(claim);
      return changed && { ...claim, metadata: { ...claim.metadata, ...changed } };
    });
    if (written) this.#claimWrites.created(keyOf(known), written);
    return written;
  }

  /** Asks the scheduler for another node, unless it has chosen one. `content`: the only node that will do. */
  async #chooseAnotherNode(asked: PersistentVolumeClaim, content?: string): Promise<void> {
    const { selectedNode, contentNode } = volumeAnnotations;
    await rewriteExactly(this.#client, resources.persistentVolumeClaims, asked, (claim) => {
      const { [selectedNode]: node, ...others } = claim.metadata?.annotations ?? {};
      if (node !== asked.metadata?.annotations?.[selectedNode] || (node ?? content) === undefined) return undefined;
      const annotations = content === undefined ? others : { ...others, [contentNode]: content };
      return { ...claim, metadata: { ...claim.metadata, annotations } };
    });
  }

  /** The scheduler knows where the data lies before it looks for a node, if that is known so early. */
  async #tellContentNode(claim: PersistentVolumeClaim, driver: string): Promise<void> {
    const content = await contentOf(claim, driver, this.#sources).catch((error: unknown) => {
      if (error instanceof ContentNotReady) this.#snapshotsToCome.follow();
      // Whatever else is wrong is told when the volume is to be made.
      return undefined;
    });
    if (content?.node !== undefined) await this.#chooseAnotherNode(claim, content.node);
  }
}

function provisionerOf({ metadata }: PersistentVolumeClaim): string | undefined {
  return metadata?.annotations?.[volumeAnnotations.provisioner];
}

function isInTheMaking({ metadata }: PersistentVolumeClaim): boolean {
  return metadata?.finalizers?.includes(makingFinalizer) === true;
}

/** For a volume that a driver is to make. */
function isWaiting(claim: PersistentVolumeClaim): boolean {
  const isAsked = Boolean(provisionerOf(claim)) && !claim.spec?.volumeName;
  return isAsked && claim.metadata?.deletionTimestamp === undefined;
}

/** It may matter on which node its data lies, and nobody has looked. */
function isToBeSent(claim: PersistentVolumeClaim): boolean {
  const { metadata, spec } = claim;
  const isKnown = metadata?.annotations?.[volumeAnnotations.contentNode] !== undefined;
  return sourceOf(claim) !== undefined && !spec?.volumeName && !isKnown && metadata?.deletionTimestamp === undefined;
}

function distinct(places: readonly DriverPlace[]): DriverPlace['segments'][] {
  const found = new Map(places.map(({ segments }) => [JSON.stringify(segments), segments]));
  return [...found.values()].filter((segments) => Object.keys(segments).length > 0);
}

/** gRPC's RESOURCE_EXHAUSTED. */
function hasNoRoom(error: unknown): boolean {
  return (error as { readonly code?: unknown }).code === 8;
}
