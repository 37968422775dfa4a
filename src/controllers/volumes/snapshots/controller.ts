/**
 * Binds VolumeSnapshots to VolumeSnapshotContents, in place of external-snapshotter's snapshot controller. It creates a
 * VolumeSnapshotContent for each snapshot of a claim, or binds the pre-provisioned one that a snapshot names. It copies
 * the content's status to the snapshot, and uses finalizers to keep claims, snapshots and contents while they are
 * needed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import {
  snapshotAnnotations,
  snapshotFinalizers,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '../../../api/volume-snapshots/types.ts';
import type { Informer } from '../../../client/informer.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { isDeleting } from '../../shared/owners.ts';
import { rewrite, rewriteExactly } from '../../shared/rewrite.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { Drivers, nodeOfDisk } from '../drivers/drivers.ts';
import { isLeaseHeld } from '../drivers/held-lease.ts';
import {
  contentNameOf,
  defaultClass,
  isBoundTo,
  isReady,
  newContent,
  restoredBy,
  SnapshotProblem,
  statusOf,
  takenOf,
  withError,
} from './plan.ts';

const workers = 4;
/**
 * The Lease of external-snapshotter's controller. This controller checks it periodically, and does nothing while it
 * finds it held.
 */
const othersLease = 'snapshot-controller-leader';
const lookAgainMs = 60_000;

export function volumeSnapshotController(context: ControllerContext, call: CallDriver): Runnable {
  return new SnapshotController(context, call).runs();
}

class SnapshotController {
  readonly #context: ControllerContext;
  readonly #client: ApiClient;
  readonly #loop: ControlLoop<VolumeSnapshot>;
  readonly #drivers: Drivers;
  readonly #volumes: Informer<PersistentVolume>;
  readonly #contents: Informer<VolumeSnapshotContent>;
  readonly #classes: Informer<VolumeSnapshotClass>;
  readonly #claims: Informer<PersistentVolumeClaim>;
  readonly #writes: PendingWrites<VolumeSnapshot>;
  readonly #madeContents: PendingWrites<VolumeSnapshotContent>;
  readonly #heldClaims: PendingWrites<PersistentVolumeClaim>;
  #others = { untilMs: 0, areAtWork: false };

  constructor(context: ControllerContext, call: CallDriver) {
    this.#context = context;
    this.#client = context.client;
    this.#loop = new ControlLoop<VolumeSnapshot>(context, {
      resource: snapshotResources.snapshots,
      kind: 'VolumeSnapshot',
      component: 'snapshot-controller',
    });
    this.#loop.objects.addIndexer('takenOf', takenOf);
    this.#loop.objects.addIndexer('content', (snapshot) => [contentNameOf(snapshot)]);
    this.#drivers = new Drivers(this.#loop, call, () => []);
    this.#volumes = this.#loop.watches<PersistentVolume>(resources.persistentVolumes);
    this.#contents = this.#loop.watches<VolumeSnapshotContent>(snapshotResources.contents, ({ object }) =>
      this.#loop.objects.byIndex('content', object.metadata!.name!),
    );
    this.#classes = this.#loop.watches<VolumeSnapshotClass>(snapshotResources.classes, () =>
      this.#loop.objects.list().filter((snapshot) => !snapshot.status?.boundVolumeSnapshotContentName),
    );
    this.#claims = this.#loop.watches<PersistentVolumeClaim>(resources.persistentVolumeClaims, ({ object, old }) => [
      ...this.#loop.objects.byIndex('takenOf', keyOf(object)),
      ...restoredBy(old ?? object),
    ]);
    this.#claims.addIndexer('restoredSnapshot', restoredBy);
    this.#writes = new PendingWrites(this.#loop.objects);
    this.#madeContents = new PendingWrites(this.#contents);
    this.#heldClaims = new PendingWrites(this.#claims);
    this.#loop.awaits(this.#writes);
    this.#loop.awaits(this.#madeContents);
    this.#loop.awaits(this.#heldClaims);
  }

  runs(): Runnable {
    return this.#loop.runs(workers, (snapshot) => this.#reconcile(snapshot));
  }

  async #reconcile(snapshot: VolumeSnapshot): Promise<ReconcileResult | undefined> {
    if (await this.#areOthersAtWork()) return { requeueAfterMs: lookAgainMs };
    if (isDeleting(snapshot)) {
      await this.#end(snapshot);
      return undefined;
    }
    try {
      await (snapshot.spec.source.volumeSnapshotContentName === undefined
        ? this.#take(snapshot)
        : this.#adopt(snapshot));
    } catch (error) {
      // A SnapshotProblem is reported but not retried. A change to the snapshot, its claim, its content or a snapshot
      // class requeues the snapshot.
      if (!(error instanceof SnapshotProblem)) throw error;
      const status = withError(snapshot.status, error.message, this.#context.clock.nowMs());
      if (status === snapshot.status) return undefined;
      this.#loop.recorder.record(snapshot, 'Warning', error.reason, error.message);
      await this.#loop.writeStatus(snapshot, status);
    }
    return undefined;
  }

  async #areOthersAtWork(): Promise<boolean> {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#others.untilMs <= nowMs)
      this.#others = { untilMs: nowMs + lookAgainMs / 2, areAtWork: await isLeaseHeld(this.#context, othersLease) };
    return this.#others.areAtWork;
  }

  async #take(snapshot: VolumeSnapshot): Promise<void> {
    const content = this.#contents.get(contentNameOf(snapshot));
    if (content) return this.#follow(snapshot, content);
    if (isReady(snapshot)) throw new SnapshotProblem('SnapshotContentMissing', 'VolumeSnapshotContent is missing');
    const { namespace, name } = snapshot.metadata!;
    const volume = this.#volumeOf(snapshot);
    const snapshotClass = this.#classOf(snapshot, volume.spec!.csi!.driver);
    const prepared = await this.#prepare(
      snapshot,
      [snapshotFinalizers.source, snapshotFinalizers.bound],
      snapshotClass,
    );
    if (!prepared) return;
    // Protect the claim only after the snapshot has its finalizers, so that the snapshot cannot be removed without
    // releasing the claim.
    await this.#protectClaim(prepared);
    const made = newContent(prepared, snapshotClass, volume, nodeOfDisk(this.#drivers.placesOf(volume)));
    this.#madeContents.created(keyOf(snapshot), await this.#client.create(snapshotResources.contents, made));
    const message = `Waiting for a snapshot ${namespace}/${name} to be created by the CSI driver.`;
    this.#loop.recorder.record(snapshot, 'Normal', 'CreatingSnapshot', message);
    await this.#loop.writeStatus(prepared, statusOf(prepared, made));
  }

  /** Binds a snapshot to a pre-provisioned VolumeSnapshotContent. */
  async #adopt(snapshot: VolumeSnapshot): Promise<void> {
    const name = contentNameOf(snapshot);
    const content = this.#contents.get(name);
    if (!content) throw new SnapshotProblem('SnapshotContentMissing', 'VolumeSnapshotContent is missing');
    if (content.spec.source.snapshotHandle === undefined)
      throw new SnapshotProblem(
        'SnapshotContentMismatch',
        'VolumeSnapshotContent is dynamically provisioned while expecting a pre-provisioned one',
      );
    const { volumeSnapshotRef: ref } = content.spec;
    const { uid, namespace } = snapshot.metadata!;
    if (
      !isBoundTo(
        { ...content, spec: { ...content.spec, volumeSnapshotRef: { ...ref, uid: ref.uid || uid } } },
        snapshot,
      )
    )
      throw new SnapshotProblem(
        'SnapshotContentMisbound',
        `VolumeSnapshotContent [${name}] is bound to a different snapshot`,
      );
    const isKept = content.spec.deletionPolicy === 'Retain';
    const finalizers = isKept ? [snapshotFinalizers.source] : [snapshotFinalizers.source, snapshotFinalizers.bound];
    const prepared = await this.#prepare(snapshot, finalizers);
    if (!prepared) return;
    if (ref.uid) return this.#follow(prepared, content);
    const bound = await rewriteExactly(this.#client, snapshotResources.contents, content, (current) => {
      const { metadata, spec } = current;
      // Change nothing if the content's snapshot reference has changed since the cached version.
      if (!isDeepStrictEqual(spec.volumeSnapshotRef, ref)) return undefined;
      const { volumeSnapshotClassName = spec.volumeSnapshotClassName } = snapshot.spec;
      return {
        ...current,
        metadata: {
          ...metadata,
          finalizers: [...new Set([...(metadata?.finalizers ?? []), snapshotFinalizers.content])],
        },
        spec: {
          ...spec,
          volumeSnapshotRef: { ...ref, namespace, uid },
          ...(volumeSnapshotClassName !== undefined && { volumeSnapshotClassName }),
        },
      };
    });
    if (bound) this.#madeContents.created(keyOf(snapshot), bound);
  }

  async #follow(snapshot: VolumeSnapshot, content: VolumeSnapshotContent): Promise<void> {
    if (!isBoundTo(content, snapshot))
      throw new SnapshotProblem(
        'SnapshotMisbound',
        'VolumeSnapshotContent is not bound to the VolumeSnapshot correctly',
      );
    const status = statusOf(snapshot, content);
    if (isReady(snapshot) && status.readyToUse) await this.#releaseClaim(snapshot);
    else if (status.readyToUse) {
      const { namespace, name } = snapshot.metadata!;
      this.#loop.recorder.record(snapshot, 'Normal', 'SnapshotReady', `Snapshot ${namespace}/${name} is ready to use.`);
    }
    await this.#loop.writeStatus(snapshot, status);
  }

  /**
   * Adds the `wanted` finalizers and, if the snapshot names no class, sets the given class, in one write. Returns
   * undefined if the snapshot is gone.
   */
  async #prepare(
    snapshot: VolumeSnapshot,
    wanted: readonly string[],
    snapshotClass?: VolumeSnapshotClass,
  ): Promise<VolumeSnapshot | undefined> {
    const { finalizers = [] } = snapshot.metadata!;
    const missing = wanted.filter((one) => !finalizers.includes(one));
    const volumeSnapshotClassName = snapshot.spec.volumeSnapshotClassName ?? snapshotClass?.metadata?.name;
    if (missing.length === 0 && volumeSnapshotClassName === snapshot.spec.volumeSnapshotClassName) return snapshot;
    const next: VolumeSnapshot = {
      ...snapshot,
      metadata: { ...snapshot.metadata, finalizers: [...finalizers, ...missing] },
      spec: { ...snapshot.spec, ...(volumeSnapshotClassName !== undefined && { volumeSnapshotClassName }) },
    };
    const written = await gone(this.#client.update(snapshotResources.snapshots, next));
    if (written) this.#writes.created(keyOf(snapshot), written);
    return written;
  }

  #volumeOf({ metadata, spec }: VolumeSnapshot): PersistentVolume {
    const failure = (why: string) =>
      new SnapshotProblem('SnapshotContentCreationFailed', `Failed to create snapshot content with error ${why}`);
    const name = spec.source.persistentVolumeClaimName!;
    const claim = this.#claims.get(`${metadata?.namespace}/${name}`);
    if (!claim) throw failure(`persistentvolumeclaim "${name}" not found`);
    if (isDeleting(claim) && !claim.metadata?.finalizers?.includes(snapshotFinalizers.claim))
      throw failure(`cannot add finalizer on claim because it is being deleted`);
    if (claim.status?.phase !== 'Bound')
      throw failure(`the PVC ${name} is not yet bound to a PV, will not attempt to take a snapshot`);
    const volume = this.#volumes.get(claim.spec?.volumeName ?? '');
    if (!volume) throw failure(`failed to retrieve PV ${claim.spec?.volumeName} from the API server`);
    if (!volume.spec?.csi) throw failure(`cannot find CSI PersistentVolumeSource for volume ${volume.metadata?.name}`);
    return volume;
  }

  #classOf({ spec }: VolumeSnapshot, driver: string): VolumeSnapshotClass {
    const name = spec.volumeSnapshotClassName;
    if (name === undefined) return defaultClass(this.#classes.list(), driver);
    const found = this.#classes.get(name);
    const failure = (why: string) =>
      new SnapshotProblem('GetSnapshotClassFailed', `Failed to get snapshot class with error ${why}`);
    if (!found) throw failure(`volumesnapshotclass.snapshot.storage.k8s.io "${name}" not found`);
    if (found.driver !== driver)
      throw failure(`the class "${name}" is for driver "${found.driver}", but the volume uses "${driver}"`);
    return found;
  }

  async #end(snapshot: VolumeSnapshot): Promise<void> {
    const name = contentNameOf(snapshot);
    // Read the content from the API server, because the cache may lack one that was just created or bound.
    const found = await gone(this.#client.get<VolumeSnapshotContent>(snapshotResources.contents, { name }));
    const content = found && isBoundTo(found, snapshot) ? found : undefined;
    if (content && (await this.#isBeingRestored(snapshot))) {
      const why = 'Snapshot is being used to restore a PVC';
      this.#loop.recorder.record(snapshot, 'Warning', 'SnapshotDeletePending', why);
      return;
    }
    if (content) {
      const { uid } = content.metadata!;
      const marked = await rewrite<VolumeSnapshotContent>(
        this.#client,
        snapshotResources.contents,
        { name },
        (current) => {
          const { annotations = {} } = current.metadata!;
          if (current.metadata?.uid !== uid || annotations[snapshotAnnotations.beingDeleted]) return undefined;
          const next = { ...annotations, [snapshotAnnotations.beingDeleted]: 'yes' };
          return { ...current, metadata: { ...current.metadata, annotations: next } };
        },
      );
      if (marked && marked.metadata?.uid === uid && marked.spec.deletionPolicy === 'Delete') {
        if (!isDeleting(marked))
          await gone(this.#client.delete(snapshotResources.contents, { name }, { preconditions: { uid } }));
        // Wait until the content is gone. Its removal requeues the snapshot.
        return;
      }
    }
    await this.#releaseClaim(snapshot);
    const own: readonly string[] = [snapshotFinalizers.source, snapshotFinalizers.bound];
    await rewriteExactly(this.#client, snapshotResources.snapshots, snapshot, (current) => {
      const { finalizers = [] } = current.metadata!;
      const left = finalizers.filter((one) => !own.includes(one));
      if (left.length === finalizers.length) return undefined;
      return { ...current, metadata: { ...current.metadata, finalizers: left } };
    });
  }

  /**
   * Whether a claim is being restored from the snapshot. It also lists claims from the API server, because the cache
   * may lack one that was created just before the snapshot was deleted.
   */
  async #isBeingRestored(snapshot: VolumeSnapshot): Promise<boolean> {
    const key = keyOf(snapshot);
    if (this.#claims.countByIndex('restoredSnapshot', key) > 0) return true;
    const { namespace } = snapshot.metadata!;
    const { items } = await this.#client.list<PersistentVolumeClaim>(resources.persistentVolumeClaims, { namespace });
    return items.some((claim) => restoredBy(claim).includes(key));
  }

  /** Adds a finalizer that keeps the source claim until the snapshot is ready. */
  async #protectClaim(snapshot: VolumeSnapshot): Promise<void> {
    const { metadata, spec } = snapshot;
    const key = { namespace: metadata?.namespace, name: spec.source.persistentVolumeClaimName! };
    const held = await rewrite<PersistentVolumeClaim>(this.#client, resources.persistentVolumeClaims, key, (claim) => {
      const { finalizers = [] } = claim.metadata!;
      if (finalizers.includes(snapshotFinalizers.claim)) return undefined;
      return { ...claim, metadata: { ...claim.metadata, finalizers: [...finalizers, snapshotFinalizers.claim] } };
    });
    if (held) this.#heldClaims.created(keyOf(snapshot), held);
  }

  async #releaseClaim({ metadata, spec }: VolumeSnapshot): Promise<void> {
    const { persistentVolumeClaimName: name } = spec.source;
    const { namespace, uid } = metadata!;
    const claimKey = `${namespace}/${name}`;
    if (name === undefined || !this.#claims.get(claimKey)?.metadata?.finalizers?.includes(snapshotFinalizers.claim))
      return;
    if (this.#loop.objects.byIndex('takenOf', claimKey).some((other) => other.metadata?.uid !== uid)) return;
    await rewrite<PersistentVolumeClaim>(
      this.#client,
      resources.persistentVolumeClaims,
      { namespace, name },
      (claim) => {
        const { finalizers = [] } = claim.metadata!;
        const left = finalizers.filter((one) => one !== snapshotFinalizers.claim);
        return left.length === finalizers.length
          ? undefined
          : { ...claim, metadata: { ...claim.metadata, finalizers: left } };
      },
    );
  }
}
