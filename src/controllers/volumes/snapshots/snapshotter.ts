/**
 * Creates and deletes snapshots through their driver according to VolumeSnapshotContents, in place of the
 * `csi-snapshotter` sidecar. A snapshot is named after the UID of its VolumeSnapshot, so a repeated request creates no
 * duplicate.
 */
import { create } from '@bufbuild/protobuf';
import { timestampMs } from '@bufbuild/protobuf/wkt';
import type { PersistentVolume } from '../../../api/generated/types/core-v1.ts';
import type { ObjectMeta } from '../../../api/generated/types/meta-v1.ts';
import { resources } from '../../../api/types.ts';
import {
  snapshotAnnotations,
  snapshotFinalizers,
  snapshotNodeLabel,
  snapshotResources,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '../../../api/volume-snapshots/types.ts';
import type { Informer } from '../../../client/informer.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import { Controller, type Snapshot, SnapshotSchema } from '../../../gen/csi/v1/csi_pb.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { confirm } from '../../runtime/evidence.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { isDeleting } from '../../shared/owners.ts';
import { rewrite, rewriteExactly } from '../../shared/rewrite.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, type DriverPlace, Drivers, isRefusal, nodeOfDisk } from '../drivers/drivers.ts';
import { Errands } from '../drivers/errands.ts';
import { driverParameters, filledSecretRef } from '../provisioner/request.ts';
import { isReady, withError } from './plan.ts';

const workers = 4;
/**
 * The recheck interval for a driver whose snapshots Trimast does not handle, such as one with its own sidecar, which
 * may be removed later.
 */
const lookAgainMs = 60_000;

export function snapshotterController(context: ControllerContext, call: CallDriver): Runnable {
  return new Snapshotter(context, call).runs();
}

class Snapshotter {
  readonly #context: ControllerContext;
  readonly #client: ApiClient;
  readonly #loop: ControlLoop<VolumeSnapshotContent>;
  readonly #drivers: Drivers;
  readonly #classes: Informer<VolumeSnapshotClass>;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #errands: Errands;
  readonly #writes: PendingWrites<VolumeSnapshotContent>;

  constructor(context: ControllerContext, call: CallDriver) {
    this.#context = context;
    this.#client = context.client;
    this.#loop = new ControlLoop<VolumeSnapshotContent>(context, {
      resource: snapshotResources.contents,
      kind: 'VolumeSnapshotContent',
      component: 'csi-snapshotter',
    });
    this.#loop.objects.addIndexer('openOfDriver', (content) => (isOpen(content) ? [content.spec.driver] : []));
    this.#drivers = new Drivers(this.#loop, call, (driver) => this.#loop.objects.byIndex('openOfDriver', driver));
    this.#classes = this.#loop.watches<VolumeSnapshotClass>(snapshotResources.classes);
    this.#volumes = this.#loop.watches<PersistentVolume>(resources.persistentVolumes);
    this.#volumes.addIndexer('handle', ({ spec }) =>
      spec?.csi ? [`${spec.csi.driver}/${spec.csi.volumeHandle}`] : [],
    );
    this.#errands = new Errands(this.#loop);
    this.#writes = new PendingWrites(this.#loop.objects);
    this.#loop.awaits(this.#writes);
  }

  runs(): Runnable {
    return this.#loop.runs(workers, (content) => this.#reconcile(content), { concerns: isOpen });
  }

  async #reconcile(content: VolumeSnapshotContent): Promise<ReconcileResult | undefined> {
    if (!isOpen(content)) return undefined;
    const { driver } = content.spec;
    return this.#errands.begin(content, {
      driver,
      node: content.metadata?.labels?.[snapshotNodeLabel],
      work: async () => {
        if (!(await this.#drivers.isOurs(driver, 'snapshot'))) return { requeueAfterMs: lookAgainMs };
        const isDone = await (isDeleting(content) ? this.#remove(content) : this.#createOrLookUp(content));
        return isDone ? undefined : 'not yet';
      },
      failed: (error) => this.#reportFailure(content, error),
    });
  }

  /** Creates or looks up the snapshot, and resolves with whether it is ready to use. */
  async #createOrLookUp(content: VolumeSnapshotContent): Promise<boolean> {
    let isUsable = isReady(content);
    if (!isUsable) {
      const isTaken = content.spec.source.snapshotHandle === undefined;
      const snapshot = isTaken ? await this.#take(content) : await this.#lookUp(content);
      const { snapshotId, creationTime, sizeBytes, readyToUse } = snapshot;
      await this.#writeStatus(content, (status) => {
        const { error: _, ...before } = status ?? {};
        return {
          ...before,
          snapshotHandle: snapshotId,
          readyToUse,
          creationTime:
            before.creationTime ?? (creationTime ? timestampMs(creationTime) : this.#context.clock.nowMs()) * 1e6,
          ...(sizeBytes > 0n && { restoreSize: Number(sizeBytes) }),
        };
      });
      isUsable = readyToUse;
    }
    // Clear the being-created annotation only after the status holds the handle. Until then it is the only record of
    // the call.
    await this.#annotate(content, false);
    return isUsable;
  }

  async #take(content: VolumeSnapshotContent): Promise<Snapshot> {
    const { driver, source, volumeSnapshotRef, volumeSnapshotClassName = '' } = content.spec;
    const abilities = await this.#drivers.abilities(driver);
    if (!abilities?.controller.has(ControllerCan.CREATE_DELETE_SNAPSHOT))
      throw new Error(`driver "${driver}" cannot take snapshots`);
    const snapshotClass = this.#classes.get(volumeSnapshotClassName);
    if (!snapshotClass && !isDeleting(content))
      throw new Error(`volumesnapshotclass.snapshot.storage.k8s.io "${volumeSnapshotClassName}" not found`);
    // Record the call first. Until the handle is in the status, the annotation is the only sign that a snapshot may
    // exist.
    if (content.status?.snapshotHandle === undefined) await this.#annotate(content, true);
    const [volume] = this.#volumes.byIndex('handle', `${driver}/${source.volumeHandle}`);
    const places = volume ? this.#drivers.placesOf(volume) : this.#placesOf(content);
    const { snapshot } = await this.#drivers.ask(driver, places, Controller.method.createSnapshot, {
      sourceVolumeId: source.volumeHandle ?? '',
      name: `snapshot-${volumeSnapshotRef.uid}`,
      parameters: {
        ...driverParameters(snapshotClass?.parameters ?? {}),
        'csi.storage.k8s.io/volumesnapshot/name': volumeSnapshotRef.name ?? '',
        'csi.storage.k8s.io/volumesnapshot/namespace': volumeSnapshotRef.namespace ?? '',
        'csi.storage.k8s.io/volumesnapshotcontent/name': content.metadata?.name ?? '',
      },
      secrets: await this.#secretOf(content),
    });
    if (!snapshot?.snapshotId) throw new Error(`driver "${driver}" returned no snapshot ID from CreateSnapshot`);
    return snapshot;
  }

  /**
   * Looks up a pre-provisioned snapshot, and labels the content with its node if it is on a node's disk. If the driver
   * cannot list snapshots, the snapshot is assumed to exist and be ready.
   */
  async #lookUp(content: VolumeSnapshotContent): Promise<Snapshot> {
    const { driver, source, volumeSnapshotClassName = '' } = content.spec;
    const snapshotId = source.snapshotHandle!;
    const abilities = await this.#drivers.abilities(driver);
    if (!abilities?.controller.has(ControllerCan.LIST_SNAPSHOTS))
      return create(SnapshotSchema, { snapshotId, readyToUse: true });
    const name = (place: string) => (place === 'volumesnapshotcontent.name' ? content.metadata?.name : undefined);
    const parameters = this.#classes.get(volumeSnapshotClassName)?.parameters ?? {};
    const secret = filledSecretRef(parameters, 'snapshotter-list', name);
    const secrets = await this.#drivers.secret(secret?.name, secret?.namespace);
    for (const alike of groupsOf(this.#placesOf(content))) {
      const request = { snapshotId, secrets };
      const { entries } = await this.#drivers.ask(driver, alike, Controller.method.listSnapshots, request);
      const snapshot = entries[0]?.snapshot;
      if (!snapshot) continue;
      const node = nodeOfDisk(alike);
      if (node !== undefined)
        await this.#change(content, ({ labels, ...metadata }) =>
          labels?.[snapshotNodeLabel] === node
            ? undefined
            : { ...metadata, labels: { ...labels, [snapshotNodeLabel]: node } },
        );
      return snapshot;
    }
    throw new Error(`can not find snapshot for snapshotID ${snapshotId}`);
  }

  /**
   * Deletes the snapshot if the policy says so, and removes the finalizer. Resolves with false, without deleting the
   * snapshot, if the content turns out to be gone or to have another policy.
   */
  async #remove(content: VolumeSnapshotContent): Promise<boolean> {
    const { driver, deletionPolicy } = content.spec;
    const { annotations = {} } = content.metadata!;
    if (deletionPolicy === 'Delete') {
      let snapshotId = content.status?.snapshotHandle;
      if (!snapshotId && annotations[snapshotAnnotations.beingCreated]) {
        // Repeat CreateSnapshot to learn the ID of a snapshot that may have been created.
        const taken = await this.#take(content).catch((error: unknown) => {
          if (isRefusal(error)) return undefined;
          throw error;
        });
        snapshotId = taken?.snapshotId;
      }
      if (snapshotId) {
        const request = { snapshotId, secrets: await this.#secretOf(content) };
        // Confirm the policy: the cache may be stale, or the policy may have changed while this call was queued behind
        // a slow driver.
        const isUnwanted = ({ spec }: VolumeSnapshotContent) => spec.deletionPolicy === 'Delete';
        const isConfirmed = () => confirm(this.#client, snapshotResources.contents, content, isUnwanted);
        if (!(await isConfirmed())) return false;
        await this.#drivers.ask(
          driver,
          this.#placesOf(content),
          Controller.method.deleteSnapshot,
          request,
          isConfirmed,
        );
      }
    }
    await this.#change(content, ({ finalizers = [], ...metadata }) => {
      const left = finalizers.filter((one) => one !== snapshotFinalizers.content);
      return left.length === finalizers.length ? undefined : { ...metadata, finalizers: left };
    });
    return true;
  }

  /**
   * Returns the nodes through which to call the driver for the snapshot: the node in the content's label, or all of the
   * driver's nodes if there is no such label.
   */
  #placesOf({ metadata, spec }: VolumeSnapshotContent): DriverPlace[] {
    const owner = metadata?.labels?.[snapshotNodeLabel];
    const places = this.#drivers.places(spec.driver);
    return owner === undefined ? places : places.filter(({ node }) => node === owner);
  }

  #secretOf({ metadata }: VolumeSnapshotContent): Promise<Record<string, string>> {
    const { annotations = {} } = metadata!;
    const { deletionSecretName, deletionSecretNamespace } = snapshotAnnotations;
    return this.#drivers.secret(annotations[deletionSecretName], annotations[deletionSecretNamespace]);
  }

  async #annotate(content: VolumeSnapshotContent, isAsked: boolean): Promise<void> {
    const { beingCreated } = snapshotAnnotations;
    await this.#change(content, ({ annotations = {}, ...metadata }) => {
      const { [beingCreated]: before, ...others } = annotations;
      if ((before !== undefined) === isAsked) return undefined;
      return { ...metadata, annotations: isAsked ? { ...others, [beingCreated]: 'yes' } : others };
    });
  }

  async #change(
    { metadata: known }: VolumeSnapshotContent,
    next: (metadata: ObjectMeta) => ObjectMeta | undefined,
  ): Promise<void> {
    const key = { name: known!.name! };
    const written = await rewrite<VolumeSnapshotContent>(this.#client, snapshotResources.contents, key, (current) => {
      const metadata = current.metadata?.uid === known?.uid ? next(current.metadata!) : undefined;
      return metadata && { ...current, metadata };
    });
    if (written) this.#writes.created(key.name, written);
  }

  async #writeStatus(
    content: VolumeSnapshotContent,
    next: (status: VolumeSnapshotContent['status']) => VolumeSnapshotContent['status'],
  ): Promise<void> {
    const change = (current: VolumeSnapshotContent) => {
      const status = next(current.status);
      return status === current.status ? undefined : { ...current, status };
    };
    const written = await rewriteExactly(this.#client, snapshotResources.contents, content, change, 'status');
    if (written) this.#writes.created(content.metadata!.name!, written);
  }

  async #reportFailure(content: VolumeSnapshotContent, error: Error): Promise<void> {
    if (isDeleting(content)) {
      this.#loop.recorder.record(
        content,
        'Warning',
        'SnapshotDeleteError',
        `Failed to delete snapshot: ${error.message}`,
      );
      return;
    }
    const { volumeHandle } = content.spec.source;
    const isTaken = volumeHandle !== undefined;
    const message = isTaken
      ? `Failed to create snapshot: failed to take snapshot of the volume ${volumeHandle}: ${JSON.stringify(error.message)}`
      : `Failed to check and update snapshot content: ${error.message}`;
    const reason = isTaken ? 'SnapshotCreationFailed' : 'SnapshotContentCheckandUpdateFailed';
    this.#loop.recorder.record(content, 'Warning', reason, message);
    if (isRefusal(error)) await this.#annotate(content, false);
    await this.#writeStatus(content, (status) => withError(status, message, this.#context.clock.nowMs()));
  }
}

/** Whether the VolumeSnapshotContent still needs work from this controller. */
function isOpen(content: VolumeSnapshotContent): boolean {
  const { metadata, spec } = content;
  if (!isDeleting(content))
    return !isReady(content) || metadata?.annotations?.[snapshotAnnotations.beingCreated] !== undefined;
  if (!metadata?.finalizers?.includes(snapshotFinalizers.content)) return false;
  // A bound VolumeSnapshotContent that was deleted manually is kept until its VolumeSnapshot is deleted too.
  return !spec.volumeSnapshotRef.uid || metadata.annotations?.[snapshotAnnotations.beingDeleted] !== undefined;
}

/** Groups nodes by topology. Nodes in one group reach the same snapshots, so querying one of them is enough. */
function groupsOf(places: readonly DriverPlace[]): DriverPlace[][] {
  return [...Map.groupBy(places, ({ segments }) => JSON.stringify(segments)).values()];
}
