/**
 * Creates a VolumeAttachment for each node that needs a CSI volume, unless the CSIDriver sets `attachRequired: false`,
 * and deletes it when it is no longer needed. The driver's own sidecar or the built-in attacher (`attacher.ts`)
 * attaches and detaches the volume.
 */

import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { hasReport } from '../../../api/kinds/node/reporting-session.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import type { ReconcileResult } from '../../../client/work-queue.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { DeletedLostNodes, isBeingCleanedUp } from '../../shared/lost-nodes.ts';
import { isDeleting } from '../../shared/owners.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import { isReady, releasedBy } from '../drivers/volumes-in-use.ts';
import { type AttachmentPlan, type AttachmentWorld, planAttachments } from './plan.ts';
import { inheritedWaitMs, saveIntervalMs, waitAnnotation, waitToSave } from './saved-waits.ts';

const workers = 8;

export function volumeAttachmentController(context: ControllerContext): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<PersistentVolume>(context, {
    resource: resources.persistentVolumes,
    kind: 'PersistentVolume',
    component: 'attachdetach-controller',
  });
  loop.objects.addIndexer('claim', ({ spec }) =>
    spec?.csi ? [`${spec.claimRef?.namespace}/${spec.claimRef?.name}`] : [],
  );
  loop.objects.addIndexer('inUseAs', ({ spec }) => (spec?.csi ? [volumeInUse(spec.csi)] : []));
  loop.objects.addIndexer('driver', ({ spec }) => (spec?.csi ? [spec.csi.driver] : []));
  const pods = loop.watches<Pod>(resources.pods, ({ object, old, isGone }) => {
    const isSame =
      !isGone &&
      old &&
      old.spec?.nodeName === object.spec?.nodeName &&
      old.status?.phase === object.status?.phase &&
      isBeingCleanedUp(old) === isBeingCleanedUp(object);
    return isSame ? [] : claimsOf(object).flatMap((claim) => loop.objects.byIndex('claim', claim));
  });
  pods.addIndexer('claim', claimsOf);
  const attachments = loop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object }) => [
    object.spec.source.persistentVolumeName,
  ]);
  attachments.addIndexer('volume', ({ spec }) => [spec.source.persistentVolumeName ?? '']);
  const drivers = loop.watches<CSIDriver>(resources.csiDrivers, ({ object }) =>
    loop.objects.byIndex('driver', object.metadata!.name!),
  );
  attachments.addIndexer('node', ({ spec }) => [spec.nodeName]);
  const deletedLost = new DeletedLostNodes(clock);
  const nodes = loop.watches<Node>(resources.nodes, (change) => {
    const { object, old, isGone } = change;
    if (old && !isGone && old.metadata?.uid === object.metadata?.uid && hasReport(old) === hasReport(object))
      return releasedBy(change).flatMap((name) => loop.objects.byIndex('inUseAs', name));
    deletedLost.observe(object, isGone);
    return attachments.byIndex('node', object.metadata!.name!).map(({ spec }) => spec.source.persistentVolumeName);
  });
  const writes = new PendingWrites(attachments);
  loop.awaits(writes);
  /** By volume and node: the time since which no pod on that node has needed the volume. */
  const unwanted = new Map<string, Map<string, number>>();

  return loop.runs(workers, reconcile, { bury: async (key) => void unwanted.delete(key) });

  async function reconcile(volume: PersistentVolume): Promise<ReconcileResult | undefined> {
    const { name = '' } = volume.metadata!;
    const { csi } = volume.spec ?? {};
    if (!csi) return undefined;
    const own = attachments.byIndex('volume', name);
    const isAttachable = drivers.get(csi.driver)?.spec.attachRequired !== false;
    if (!isAttachable && own.length === 0) return undefined;
    const nowMs = clock.monotonicMs();
    const inheritedMs = (one: VolumeAttachment) => inheritedWaitMs(one, nodes.get(one.spec.nodeName), clock.nowMs());
    const since = new Map(
      own.map((one) => [one.spec.nodeName, unwanted.get(name)?.get(one.spec.nodeName) ?? nowMs - inheritedMs(one)]),
    );
    const plan = await confirmedPlan(volume, {
      pods: isAttachable ? usersOf(volume) : [],
      attachments: own,
      node: (node) => nodes.get(node),
      mayStillRun: (node) => !deletedLost.has(node),
      nowMs,
      unwantedSinceMs: (node) => since.get(node),
    });
    if (plan.unwanted.length > 0) unwanted.set(name, new Map(plan.unwanted.map((node) => [node, since.get(node)!])));
    else unwanted.delete(name);
    for (const pod of plan.blocked) {
      const why = `Multi-Attach error for volume "${name}" Volume is already exclusively attached to one node and can't be attached to another`;
      loop.recorder.record(pod, 'Warning', 'FailedAttachVolume', why);
    }
    await Promise.all([
      ...plan.detach.map((one) => detach(name, one)),
      ...plan.attach.map((one) => attach(name, one)),
      ...own.filter((one) => !plan.detach.includes(one)).map((one) => saveWait(name, one, nowMs)),
    ]);
    return plan.lookAgainMs === undefined ? undefined : { requeueAfterMs: Math.min(plan.lookAgainMs, saveIntervalMs) };
  }

  function usersOf({ spec, status }: PersistentVolume): readonly Pod[] {
    return status?.phase === 'Bound'
      ? pods.byIndex('claim', `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`)
      : [];
  }

  /**
   * Returns the plan. If it detaches anything, it is computed again with those nodes re-read, because a node reports a
   * volume in use before mounting it, and the cache may not show that yet.
   */
  async function confirmedPlan(volume: PersistentVolume, world: AttachmentWorld): Promise<AttachmentPlan> {
    const plan = planAttachments(volume, world);
    if (plan.detach.length === 0) return plan;
    const known = new Map(await Promise.all(plan.detach.map(({ spec }) => nodeNow(spec.nodeName))));
    return planAttachments(volume, { ...world, node: (node) => (known.has(node) ? known.get(node) : nodes.get(node)) });
  }

  async function saveWait(volume: string, attachment: VolumeAttachment, nowMs: number): Promise<void> {
    const { name = '', uid } = attachment.metadata!;
    const node = nodes.get(attachment.spec.nodeName);
    const sinceMs = !node || !isReady(node) ? unwanted.get(volume)?.get(attachment.spec.nodeName) : undefined;
    const value = waitToSave(attachment, sinceMs === undefined ? undefined : nowMs - sinceMs, clock.nowMs());
    if (value === undefined || isDeleting(attachment)) return;
    const patch = { metadata: { uid, annotations: { [waitAnnotation]: value } } };
    try {
      writes.created(
        volume,
        await client.patch<VolumeAttachment>(resources.volumeAttachments, { name }, 'merge', patch),
      );
    } catch (error) {
      // Ignore Forbidden, because the stock Kubernetes role for this controller does not allow patching. The next
      // leader then restarts the wait.
      if (!isReason(error, 'NotFound') && !isReason(error, 'Forbidden')) throw error;
    }
  }

  async function nodeNow(name: string): Promise<[string, Node | undefined]> {
    return [name, await gone(client.get<Node>(resources.nodes, { name }))];
  }

  async function attach(volume: string, attachment: VolumeAttachment): Promise<void> {
    try {
      writes.created(volume, await client.create(resources.volumeAttachments, attachment));
    } catch (error) {
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
  }

  async function detach(volume: string, { metadata }: VolumeAttachment): Promise<void> {
    const { name = '', uid = '' } = metadata!;
    await gone(client.delete(resources.volumeAttachments, { name }, { preconditions: { uid } }));
    writes.deleted(volume, name, uid);
  }
}
