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
import { keyOf } from '../../../client/object-cache.ts';
import { Controller, type Volume } from '../../../gen/csi/v1/csi_pb.ts';
import { nodeLossOf } from '../../../volume-lease/terms.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { rewrite } from '../../shared/rewrite.ts';
import { attributesClasses, mutableParameters } from '../drivers/attributes-class.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, type DriverPlace, Drivers, isRefusal, nodeOfDisk, PluginCan } from '../drivers/drivers.ts';
import { Errands } from '../drivers/errands.ts';
import { restoredBy } from '../snapshots/plan.ts';
import { ContentNotReady, contentOf, SnapshotsToCome, sourceOf } from './content.ts';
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
  const { client } = context;
  const loop = new ControlLoop<PersistentVolumeClaim>(context, {
    resource: resources.persistentVolumeClaims,
    kind: 'PersistentVolumeClaim',
    component: 'volume-provisioner',
  });
  loop.objects.addIndexer('provisioner', (claim) => (isWaiting(claim) ? [provisionerOf(claim)!] : []));
  const drivers = new Drivers(loop, call, (driver) => loop.objects.byIndex('provisioner', driver));
  const classes = loop.watches<StorageClass>(resources.storageClasses);
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  const sources = { client, claims: loop.objects, volumes, drivers };
  loop.objects.addIndexer('restoredSnapshot', restoredBy);
  const snapshotsToCome = new SnapshotsToCome(
    () => context.informers.of<VolumeSnapshot>(snapshotResources.snapshots),
    (snapshot) => loop.wake(loop.objects.byIndex('restoredSnapshot', snapshot)),
  );
  const writes = new PendingWrites(volumes);
  loop.awaits(writes);
  const claimWrites = new PendingWrites(loop.objects);
  loop.awaits(claimWrites);
  volumes.addIndexer('inUseAs', ({ spec }) => (spec?.csi ? [volumeInUse(spec.csi)] : []));
  const errands = new Errands(loop);

  const making = loop.runs(
    workers,
    async (claim) => {
      const storageClass = classes.get(claimClass(claim));
      const { provisioner: driver = '', volumeBindingMode } = storageClass ?? {};
      const node = claim.metadata?.annotations?.[volumeAnnotations.selectedNode];
      if (isInTheMaking(claim) && (claim.metadata?.deletionTimestamp || claim.spec?.volumeName))
        return errands.begin(claim, {
          driver,
          node,
          work: () => clear(claim, storageClass),
          failed: (error) => tellLeftover(claim, error),
        });
      if (volumeBindingMode === 'WaitForFirstConsumer' && node === undefined) {
        if (isToBeSent(claim)) await tellContentNode(claim, driver);
        return undefined;
      }
      if (!isWaiting(claim) || !storageClass || provisionerOf(claim) !== driver) return undefined;
      if (volumes.get(volumeNameOf(claim)) || drivers.places(driver).length === 0) return undefined;
      return errands.begin(claim, {
        driver,
        node,
        work: async () => {
          if (!(await drivers.isOurs(driver, 'provision'))) {
            const problem = await drivers.sidecarProblem(driver, 'provision');
            if (problem) tellFailure(claim, storageClass, new Error(problem));
            return { requeueAfterMs: lookAgainMs };
          }
          try {
            await provision(claim, storageClass);
            return undefined;
          } catch (error) {
            if (!(error instanceof ContentNotReady)) throw error;
            snapshotsToCome.follow();
            tellFailure(claim, storageClass, error);
            return { requeueAfterMs: lookAgainMs };
          }
        },
        failed: async (error) => {
          tellFailure(claim, storageClass, error);
          const isGone = node !== undefined && !drivers.hasNode(node);
          if (hasNoRoom(error) || isGone) await chooseAnotherNode(claim);
        },
      });
    },
    { concerns: (claim) => isWaiting(claim) || isToBeSent(claim) || isInTheMaking(claim) },
  );
  const deleting = volumeDeleter(context, call);
  return { run: async () => void (await Promise.all([making.run(), deleting.run()])) };

  function tellFailure(claim: PersistentVolumeClaim, { metadata }: StorageClass, { message }: Error): void {
    const why = `failed to provision volume with StorageClass "${metadata?.name}": ${message}`;
    loop.recorder.record(claim, 'Warning', 'ProvisioningFailed', why);
  }

  async function provision(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<void> {
    // Before anything is made: a word that is not known is refused.
    nodeLossOf(storageClass);
    const orders = await ordersFor(claim, storageClass);
    for (const order of orders) {
      // What is made must not be forgotten if this leader ends before there is an object for it.
      if (!(await mark(claim, order.node))) return;
      try {
        await make(claim, storageClass, order);
        return;
      } catch (error) {
        if (!hasNoRoom(error) || order === orders.at(-1)) throw error;
      }
    }
  }

  async function make(claim: PersistentVolumeClaim, storageClass: StorageClass, order: Order): Promise<void> {
    const { namespace, name } = claim.metadata!;
    const { provisioner: driver } = storageClass;
    const about = `volume for claim "${namespace}/${name}"`;
    loop.recorder.record(claim, 'Normal', 'Provisioning', `driver "${driver}" is making a ${about}`);
    const volume = await order.create();
    if (!volume?.volumeId) throw new Error(`driver "${driver}" has answered without a volume`);
    const owner = otherOwnerOf(volume, claim, driver);
    if (owner)
      throw new Error(`driver "${driver}" has answered with volume "${volume.volumeId}", which claim "${owner}" has`);
    if (order.hasContent && !volume.contentSource) {
      await order.delete(volume);
      throw new Error(`driver "${driver}" has made a volume that does not say whose data it has`);
    }
    const made = volumeOf(claim, order.storageClass, volume);
    try {
      writes.created(keyOf(claim), await client.create(resources.persistentVolumes, made));
    } catch (error) {
      // By an earlier pass.
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
    const message = `Successfully provisioned volume ${made.metadata?.name}`;
    loop.recorder.record(claim, 'Normal', 'ProvisioningSucceeded', message);
  }

  /** One for each disk that will do, or for all nodes that reach the same. None: the scheduler has been told of another node. @throws Error when there can be no such volume */
  async function ordersFor(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<Order[]> {
    const { provisioner: driver, parameters = {} } = storageClass;
    const { plugin, controller } = (await drivers.abilities(driver))!;
    if (!controller.has(ControllerCan.CREATE_DELETE_VOLUME)) throw new Error(`driver "${driver}" cannot make volumes`);
    const content = await contentOf(claim, driver, sources);
    if (content && !controller.has(content.ability))
      throw new Error(`driver "${driver}" cannot make volumes with content`);
    const node = content?.node;
    const selected = claim.metadata?.annotations?.[volumeAnnotations.selectedNode];
    if (node !== undefined && selected !== undefined && selected !== node) {
      await chooseAnotherNode(claim, node);
      return [];
    }
    const there = drivers.places(driver).filter((place) => node === undefined || place.node === node);
    if (there.length === 0) throw new Error(`its data lies on node "${node}", and the driver is not there`);
    const places = planPlaces(claim, storageClass, there);
    const isLocal = plugin.has(PluginCan.VOLUME_ACCESSIBILITY_CONSTRAINTS);
    const secret = secretRef(parameters, 'provisioner', claim);
    const secrets = await drivers.secret(secret?.name, secret?.namespace);
    const attributes = await attributesOf(claim, driver, controller);
    const isDisk = controller.has(ControllerCan.PUBLISH_UNPUBLISH_VOLUME);
    const completed = isDisk ? withDefaultFsType(storageClass, claim) : storageClass;
    const orderAt = (where: readonly DriverPlace[]): Order => {
      const request = createRequest(claim, completed, isLocal ? distinct(where) : [], secrets, content);
      request.mutableParameters = attributes;
      return {
        storageClass: completed,
        node: nodeOfDisk(where),
        hasContent: content !== undefined,
        create: async () => (await drivers.ask(driver, where, Controller.method.createVolume, request)).volume,
        delete: async ({ volumeId }) =>
          void (await drivers.ask(driver, where, Controller.method.deleteVolume, { volumeId, secrets })),
      };
    };
    const areDisks = places.every((place) => nodeOfDisk([place]) !== undefined);
    return areDisks ? places.map((place) => orderAt([place])) : [orderAt(places)];
  }

  /** @throws Error when the claim's VolumeAttributesClass cannot be applied */
  async function attributesOf({ spec }: PersistentVolumeClaim, driver: string, can: ReadonlySet<ControllerCan>) {
    const name = spec?.volumeAttributesClassName;
    if (!name) return {};
    if (!can.has(ControllerCan.MODIFY_VOLUME)) throw new Error(`driver "${driver}" supports no VolumeAttributesClass`);
    return mutableParameters(name, await gone(client.get<VolumeAttributesClass>(attributesClasses, { name })), driver);
  }

  /** Whose volume it is, if the driver has given it to somebody else before. */
  function otherOwnerOf({ volumeId }: Volume, claim: PersistentVolumeClaim, driver: string): string | undefined {
    const known = volumes.byIndex('inUseAs', volumeInUse({ driver, volumeHandle: volumeId }));
    const { claimRef } = known.find(({ metadata }) => metadata?.name !== volumeNameOf(claim))?.spec ?? {};
    return claimRef && `${claimRef.namespace}/${claimRef.name}`;
  }

  /** False: the claim is gone, or goes. */
  async function mark({ metadata }: PersistentVolumeClaim, node: string | undefined): Promise<boolean> {
    const { selectedNode } = volumeAnnotations;
    const isSame = (claim: PersistentVolumeClaim) =>
      claim.metadata?.uid === metadata?.uid && claim.metadata?.deletionTimestamp === undefined;
    const written = await changeMetadata(metadata, (claim) => {
      const { finalizers = [], annotations = {} } = claim.metadata!;
      const isMarked = isInTheMaking(claim) && (node === undefined || annotations[selectedNode] === node);
      if (!isSame(claim) || isMarked) return undefined;
      return {
        finalizers: [...new Set([...finalizers, makingFinalizer])],
        ...(node !== undefined && { annotations: { ...annotations, [selectedNode]: node } }),
      };
    });
    return written !== undefined && isSame(written);
  }

  /** The claim goes, or has its volume. What was made for it and has no object is asked for once more, so that the driver says which one that is. */
  async function clear(claim: PersistentVolumeClaim, storageClass: StorageClass | undefined): Promise<undefined> {
    const name = volumeNameOf(claim);
    const hasVolume = claim.spec?.volumeName || (await gone(client.get(resources.persistentVolumes, { name })));
    if (!hasVolume && storageClass) {
      const [order] = await ordersFor(claim, storageClass);
      // The claim names a disk before it is asked. Where it names none, to ask one would make a volume there.
      const isSelected = claim.metadata?.annotations?.[volumeAnnotations.selectedNode] !== undefined;
      if (order && (order.node === undefined || isSelected)) await deleteLeftover(claim, storageClass, order);
    }
    await unmark(claim);
  }

  async function deleteLeftover(claim: PersistentVolumeClaim, storageClass: StorageClass, order: Order): Promise<void> {
    const left = await order.create().catch((error: unknown) => {
      if (isRefusal(error)) return undefined;
      throw error;
    });
    if (left && !otherOwnerOf(left, claim, storageClass.provisioner)) await order.delete(left);
  }

  /** A driver that does not come back does not keep the claim for ever. */
  async function tellLeftover(claim: PersistentVolumeClaim, { message }: Error): Promise<void> {
    const sinceMs = Date.parse(claim.metadata?.deletionTimestamp ?? '');
    const why = `a volume that may have been made for the claim cannot be deleted: ${message}`;
    loop.recorder.record(claim, 'Warning', 'ProvisioningCleanupFailed', why);
    if (context.clock.nowMs() - sinceMs > giveUpMs) await unmark(claim);
  }

  async function unmark({ metadata }: PersistentVolumeClaim): Promise<void> {
    await changeMetadata(metadata, (claim) =>
      isInTheMaking(claim)
        ? { finalizers: claim.metadata!.finalizers!.filter((one) => one !== makingFinalizer) }
        : undefined,
    );
  }

  async function changeMetadata(
    { namespace, name = '' }: PersistentVolumeClaim['metadata'] = {},
    change: (claim: PersistentVolumeClaim) => PersistentVolumeClaim['metadata'],
  ): Promise<PersistentVolumeClaim | undefined> {
    const key = { namespace, name };
    const written = await rewrite<PersistentVolumeClaim>(client, resources.persistentVolumeClaims, key, (claim) => {
      const changed = change(claim);
      return changed && { ...claim, metadata: { ...claim.metadata, ...changed } };
    });
    if (written) claimWrites.created(`${namespace}/${name}`, written);
    return written;
  }

  /** The scheduler looks anew, unless it has done so. `content`: the only node that will do. */
  async function chooseAnotherNode({ metadata: asked }: PersistentVolumeClaim, content?: string): Promise<void> {
    const { selectedNode, contentNode } = volumeAnnotations;
    const key = { namespace: asked?.namespace, name: asked!.name! };
    await rewrite<PersistentVolumeClaim>(client, resources.persistentVolumeClaims, key, (claim) => {
      const { [selectedNode]: node, ...others } = claim.metadata?.annotations ?? {};
      if (node !== asked?.annotations?.[selectedNode] || (node ?? content) === undefined) return undefined;
      const annotations = content === undefined ? others : { ...others, [contentNode]: content };
      return { ...claim, metadata: { ...claim.metadata, annotations } };
    });
  }

  /** The scheduler knows where the data lies before it looks for a node, if that is known so early. */
  async function tellContentNode(claim: PersistentVolumeClaim, driver: string): Promise<void> {
    const content = await contentOf(claim, driver, sources).catch((error: unknown) => {
      if (error instanceof ContentNotReady) snapshotsToCome.follow();
      // Whatever else is wrong is told when the volume is to be made.
      return undefined;
    });
    if (content?.node !== undefined) await chooseAnotherNode(claim, content.node);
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
