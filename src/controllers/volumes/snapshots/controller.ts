/**
 * Brings VolumeSnapshots and their contents together: what the snapshot controller of external-snapshotter does elsewhere. It makes a content for each snapshot
 * that is to be taken, tells the user what has become of it, and holds claims, snapshots and contents back from going while another one needs them.
 */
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
import { keyOf } from '../../../client/object-cache.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { isDeleting } from '../../shared/owners.ts';
import { rewrite } from '../../shared/rewrite.ts';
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
/** Held by external-snapshotter's controller while it works: then it does all of this. */
const othersLease = 'snapshot-controller-leader';
const lookAgainMs = 60_000;

export function volumeSnapshotController(context: ControllerContext, call: CallDriver): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<VolumeSnapshot>(context, {
    resource: snapshotResources.snapshots,
    kind: 'VolumeSnapshot',
    component: 'snapshot-controller',
  });
  loop.objects.addIndexer('takenOf', takenOf);
  loop.objects.addIndexer('content', (snapshot) => [contentNameOf(snapshot)]);
  const drivers = new Drivers(loop, call, () => []);
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  const contents = loop.watches<VolumeSnapshotContent>(snapshotResources.contents, ({ object }) =>
    loop.objects.byIndex('content', object.metadata!.name!),
  );
  const classes = loop.watches<VolumeSnapshotClass>(snapshotResources.classes, () =>
    loop.objects.list().filter((snapshot) => !snapshot.status?.boundVolumeSnapshotContentName),
  );
  const claims = loop.watches<PersistentVolumeClaim>(resources.persistentVolumeClaims, ({ object, old }) => [
    ...loop.objects.byIndex('takenOf', keyOf(object)),
    ...restoredBy(old ?? object),
  ]);
  claims.addIndexer('restoredSnapshot', restoredBy);
  const writes = new PendingWrites(loop.objects);
  const madeContents = new PendingWrites(contents);
  const heldClaims = new PendingWrites(claims);
  loop.awaits(writes);
  loop.awaits(madeContents);
  loop.awaits(heldClaims);
  let others = { untilMs: 0, areAtWork: false };

  return loop.runs(workers, async (snapshot) => {
    if (await areOthersAtWork()) return { requeueAfterMs: lookAgainMs };
    if (isDeleting(snapshot)) {
      await end(snapshot);
      return undefined;
    }
    try {
      await (snapshot.spec.source.volumeSnapshotContentName === undefined ? take(snapshot) : adopt(snapshot));
    } catch (error) {
      // Whatever puts it right wakes the snapshot.
      if (!(error instanceof SnapshotProblem)) throw error;
      const status = withError(snapshot.status, error.message, clock.nowMs());
      if (status === snapshot.status) return undefined;
      loop.recorder.record(snapshot, 'Warning', error.reason, error.message);
      await loop.writeStatus(snapshot, status);
    }
    return undefined;
  });

  async function areOthersAtWork(): Promise<boolean> {
    const nowMs = clock.monotonicMs();
    if (others.untilMs <= nowMs)
      others = { untilMs: nowMs + lookAgainMs / 2, areAtWork: await isLeaseHeld(context, othersLease) };
    return others.areAtWork;
  }

  async function take(snapshot: VolumeSnapshot): Promise<void> {
    const content = contents.get(contentNameOf(snapshot));
    if (content) return follow(snapshot, content);
    if (isReady(snapshot)) throw new SnapshotProblem('SnapshotContentMissing', 'VolumeSnapshotContent is missing');
    const { namespace, name } = snapshot.metadata!;
    const volume = volumeOf(snapshot);
    const snapshotClass = classOf(snapshot, volume.spec!.csi!.driver);
    const prepared = await prepare(snapshot, [snapshotFinalizers.source, snapshotFinalizers.bound], snapshotClass);
    if (!prepared) return;
    // From now on the snapshot does not go without releasing it.
    await protectClaim(prepared);
    const made = newContent(prepared, snapshotClass, volume, nodeOfDisk(drivers.placesOf(volume)));
    madeContents.created(keyOf(snapshot), await client.create(snapshotResources.contents, made));
    const message = `Waiting for a snapshot ${namespace}/${name} to be created by the CSI driver.`;
    loop.recorder.record(snapshot, 'Normal', 'CreatingSnapshot', message);
    await loop.writeStatus(prepared, statusOf(prepared, made));
  }

  /** A snapshot that exists, and that somebody has made a content for. */
  async function adopt(snapshot: VolumeSnapshot): Promise<void> {
    const name = contentNameOf(snapshot);
    const content = contents.get(name);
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
    const prepared = await prepare(snapshot, finalizers);
    if (!prepared) return;
    if (ref.uid) return follow(prepared, content);
    const bound = await rewrite<VolumeSnapshotContent>(client, snapshotResources.contents, { name }, (current) => {
      const { metadata, spec } = current;
      const { volumeSnapshotClassName = spec.volumeSnapshotClassName } = snapshot.spec;
      return {
        ...current,
        metadata: { ...metadata, finalizers: [...(metadata?.finalizers ?? []), snapshotFinalizers.content] },
        spec: {
          ...spec,
          volumeSnapshotRef: { ...spec.volumeSnapshotRef, namespace, uid },
          ...(volumeSnapshotClassName !== undefined && { volumeSnapshotClassName }),
        },
      };
    });
    if (bound) madeContents.created(keyOf(snapshot), bound);
  }

  async function follow(snapshot: VolumeSnapshot, content: VolumeSnapshotContent): Promise<void> {
    if (!isBoundTo(content, snapshot))
      throw new SnapshotProblem(
        'SnapshotMisbound',
        'VolumeSnapshotContent is not bound to the VolumeSnapshot correctly',
      );
    const status = statusOf(snapshot, content);
    if (isReady(snapshot) && status.readyToUse) await releaseClaim(snapshot);
    else if (status.readyToUse) {
      const { namespace, name } = snapshot.metadata!;
      loop.recorder.record(snapshot, 'Normal', 'SnapshotReady', `Snapshot ${namespace}/${name} is ready to use.`);
    }
    await loop.writeStatus(snapshot, status);
  }

  /** Finalizers and class in one write. Undefined: it is gone. */
  async function prepare(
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
    const written = await gone(client.update(snapshotResources.snapshots, next));
    if (written) writes.created(keyOf(snapshot), written);
    return written;
  }

  function volumeOf({ metadata, spec }: VolumeSnapshot): PersistentVolume {
    const failure = (why: string) =>
      new SnapshotProblem('SnapshotContentCreationFailed', `Failed to create snapshot content with error ${why}`);
    const name = spec.source.persistentVolumeClaimName!;
    const claim = claims.get(`${metadata?.namespace}/${name}`);
    if (!claim) throw failure(`persistentvolumeclaim "${name}" not found`);
    if (isDeleting(claim) && !claim.metadata?.finalizers?.includes(snapshotFinalizers.claim))
      throw failure(`cannot add finalizer on claim because it is being deleted`);
    if (claim.status?.phase !== 'Bound')
      throw failure(`the PVC ${name} is not yet bound to a PV, will not attempt to take a snapshot`);
    const volume = volumes.get(claim.spec?.volumeName ?? '');
    if (!volume) throw failure(`failed to retrieve PV ${claim.spec?.volumeName} from the API server`);
    if (!volume.spec?.csi) throw failure(`cannot find CSI PersistentVolumeSource for volume ${volume.metadata?.name}`);
    return volume;
  }

  function classOf({ spec }: VolumeSnapshot, driver: string): VolumeSnapshotClass {
    const name = spec.volumeSnapshotClassName;
    if (name === undefined) return defaultClass(classes.list(), driver);
    const found = classes.get(name);
    const failure = (why: string) =>
      new SnapshotProblem('GetSnapshotClassFailed', `Failed to get snapshot class with error ${why}`);
    if (!found) throw failure(`volumesnapshotclass.snapshot.storage.k8s.io "${name}" not found`);
    if (found.driver !== driver)
      throw failure(`the class "${name}" is for driver "${found.driver}", and the volume is of "${driver}"`);
    return found;
  }

  async function end(snapshot: VolumeSnapshot): Promise<void> {
    const name = contentNameOf(snapshot);
    const found = contents.get(name);
    const content = found && isBoundTo(found, snapshot) ? found : undefined;
    if (content && (await isBeingRestored(snapshot))) {
      const why = 'Snapshot is being used to restore a PVC';
      loop.recorder.record(snapshot, 'Warning', 'SnapshotDeletePending', why);
      return;
    }
    if (content) {
      const { uid } = content.metadata!;
      const marked = await rewrite<VolumeSnapshotContent>(client, snapshotResources.contents, { name }, (current) => {
        const { annotations = {} } = current.metadata!;
        if (current.metadata?.uid !== uid || annotations[snapshotAnnotations.beingDeleted]) return undefined;
        const next = { ...annotations, [snapshotAnnotations.beingDeleted]: 'yes' };
        return { ...current, metadata: { ...current.metadata, annotations: next } };
      });
      if (marked && marked.metadata?.uid === uid && marked.spec.deletionPolicy === 'Delete') {
        if (!isDeleting(marked))
          await gone(client.delete(snapshotResources.contents, { name }, { preconditions: { uid } }));
        // Once that is gone, this is looked at again.
        return;
      }
    }
    await releaseClaim(snapshot);
    const own: readonly string[] = [snapshotFinalizers.source, snapshotFinalizers.bound];
    const key = { namespace: snapshot.metadata?.namespace, name: snapshot.metadata!.name! };
    await rewrite<VolumeSnapshot>(client, snapshotResources.snapshots, key, (current) => {
      const { finalizers = [] } = current.metadata!;
      const left = finalizers.filter((one) => !own.includes(one));
      if (left.length === finalizers.length) return undefined;
      return { ...current, metadata: { ...current.metadata, finalizers: left } };
    });
  }

  /** The cache may lack a claim that was created just before the snapshot was deleted. */
  async function isBeingRestored(snapshot: VolumeSnapshot): Promise<boolean> {
    const key = keyOf(snapshot);
    if (claims.countByIndex('restoredSnapshot', key) > 0) return true;
    const { namespace } = snapshot.metadata!;
    const { items } = await client.list<PersistentVolumeClaim>(resources.persistentVolumeClaims, { namespace });
    return items.some((claim) => restoredBy(claim).includes(key));
  }

  /** Its volume stays until the snapshot is there. */
  async function protectClaim(snapshot: VolumeSnapshot): Promise<void> {
    const { metadata, spec } = snapshot;
    const key = { namespace: metadata?.namespace, name: spec.source.persistentVolumeClaimName! };
    const held = await rewrite<PersistentVolumeClaim>(client, resources.persistentVolumeClaims, key, (claim) => {
      const { finalizers = [] } = claim.metadata!;
      if (finalizers.includes(snapshotFinalizers.claim)) return undefined;
      return { ...claim, metadata: { ...claim.metadata, finalizers: [...finalizers, snapshotFinalizers.claim] } };
    });
    if (held) heldClaims.created(keyOf(snapshot), held);
  }

  async function releaseClaim({ metadata, spec }: VolumeSnapshot): Promise<void> {
    const { persistentVolumeClaimName: name } = spec.source;
    const { namespace, uid } = metadata!;
    const claimKey = `${namespace}/${name}`;
    if (name === undefined || !claims.get(claimKey)?.metadata?.finalizers?.includes(snapshotFinalizers.claim)) return;
    if (loop.objects.byIndex('takenOf', claimKey).some((other) => other.metadata?.uid !== uid)) return;
    await rewrite<PersistentVolumeClaim>(client, resources.persistentVolumeClaims, { namespace, name }, (claim) => {
      const { finalizers = [] } = claim.metadata!;
      const left = finalizers.filter((one) => one !== snapshotFinalizers.claim);
      return left.length === finalizers.length
        ? undefined
        : { ...claim, metadata: { ...claim.metadata, finalizers: left } };
    });
  }
}
