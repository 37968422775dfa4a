/**
 * Says to which nodes volumes of CSI drivers are to be attached, by a VolumeAttachment for each. Whoever attaches for the driver does it then: a sidecar of
 * its own, or this cluster (`attacher.ts`).
 */
import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import { releasedBy } from '../drivers/volumes-in-use.ts';
import { type AttachmentWorld, planAttachments } from './plan.ts';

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
      !isGone && old?.spec?.nodeName === object.spec?.nodeName && old?.status?.phase === object.status?.phase;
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
  const nodes = loop.watches<Node>(resources.nodes, (change) =>
    releasedBy(change).flatMap((name) => loop.objects.byIndex('inUseAs', name)),
  );
  const writes = new PendingWrites(attachments);
  loop.awaits(writes);
  /** By volume and node: since when no pod wants it there. */
  const unwanted = new Map<string, Map<string, number>>();

  return loop.runs(
    workers,
    async (volume) => {
      const { name = '' } = volume.metadata!;
      const { csi, claimRef } = volume.spec ?? {};
      if (!csi) return undefined;
      const own = attachments.byIndex('volume', name);
      const isAttachable = drivers.get(csi.driver)?.spec.attachRequired !== false;
      if (!isAttachable && own.length === 0) return undefined;
      const isBound = volume.status?.phase === 'Bound';
      const since = unwanted.get(name) ?? new Map<string, number>();
      const planFor = (node: AttachmentWorld['node']) =>
        planAttachments(volume, {
          pods: isBound && isAttachable ? pods.byIndex('claim', `${claimRef?.namespace}/${claimRef?.name}`) : [],
          attachments: own,
          node,
          nowMs: clock.monotonicMs(),
          unwantedSinceMs: (name) => since.get(name),
        });
      let plan = planFor((node) => nodes.get(node));
      if (plan.detach.length > 0) {
        // The cache may be behind: a node that has just begun to mount the volume has said so to the API.
        const asked = await Promise.all(plan.detach.map(({ spec }) => nodeNow(spec.nodeName)));
        const known = new Map(asked);
        plan = planFor((node) => (known.has(node) ? known.get(node) : nodes.get(node)));
      }
      const next = new Map(plan.unwanted.map((node) => [node, since.get(node) ?? clock.monotonicMs()]));
      if (next.size > 0) unwanted.set(name, next);
      else unwanted.delete(name);
      for (const pod of plan.blocked) {
        const why = `Multi-Attach error for volume "${name}" Volume is already exclusively attached to one node and can't be attached to another`;
        loop.recorder.record(pod, 'Warning', 'FailedAttachVolume', why);
      }
      await Promise.all([
        ...plan.detach.map((one) => detach(name, one)),
        ...plan.attach.map((one) => attach(name, one)),
      ]);
      return plan.lookAgainMs === undefined ? undefined : { requeueAfterMs: plan.lookAgainMs };
    },
    { bury: async (key) => void unwanted.delete(key) },
  );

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
