/**
 * Lists attached CSI volumes in each node's status, because a kubelet mounts no attachable volume that is missing
 * there. Trimast agents read VolumeAttachments instead.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AttachedVolume, Node, PersistentVolume } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { volumeInUse } from '../../../api/volume-binding/attachment.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';

const workers = 4;

export function attachedVolumesController(context: ControllerContext): Runnable {
  const { client } = context;
  const loop = new ControlLoop<Node>(context, {
    resource: resources.nodes,
    kind: 'Node',
    component: 'attachdetach-controller',
  });
  const attachments = loop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object }) => [
    object.spec.nodeName,
  ]);
  attachments.addIndexer('node', ({ spec }) => [spec.nodeName]);
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  const writes = new PendingWrites(loop.objects);
  loop.awaits(writes);

  const attachedTo = ({ metadata }: Node) =>
    attachments
      .byIndex('node', metadata!.name!)
      .flatMap((attachment) =>
        attachedVolume(attachment, volumes.get(attachment.spec.source.persistentVolumeName ?? '')),
      )
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  const isOutdated = (node: Node) => !isDeepStrictEqual(attachedTo(node), node.status?.volumesAttached ?? []);

  return loop.runs(
    workers,
    async (node) => {
      if (!isOutdated(node)) return undefined;
      const name = node.metadata!.name!;
      const patch = { status: { volumesAttached: attachedTo(node) } };
      const written = await gone(client.patch<Node>(resources.nodes, { name }, 'merge', patch, 'status'));
      if (written) writes.created(name, written);
      return undefined;
    },
    { concerns: isOutdated },
  );
}

function attachedVolume(
  { metadata, status }: VolumeAttachment,
  volume: PersistentVolume | undefined,
): AttachedVolume[] {
  const csi = volume?.spec?.csi;
  if (!csi || !status?.attached || metadata?.deletionTimestamp) return [];
  return [{ name: volumeInUse(csi), devicePath: '' }];
}
