/**
 * Compares each node's disks with the PersistentVolumes of the local driver, and reports the differences: orphaned
 * volumes on the CSINode, missing data on the PersistentVolume. It deletes nothing, and where a node does not answer it
 * changes nothing.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { CSINode } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { transferAnnotation } from '../../../api/volume-backups/types.ts';
import {
  type DataProblem,
  dataProblemAnnotation,
  dataProblemOf,
  describeDataProblem,
  localDriver,
  localNodeOf,
  type OrphanedVolume,
  orphansAnnotation,
  orphansOf,
  provisioningName,
} from '../../../api/volume-binding/inventory.ts';
import { Controller } from '../../../gen/csi/v1/csi_pb.ts';
import { RpcError } from '../../../lib/grpc/rpc-error.ts';
import { grpcStatus } from '../../../lib/lean-grpc/status.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { gone } from '../../runtime/gone.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { Errands } from '../drivers/errands.ts';
import { type DiskVolume, planInventory } from './plan.ts';

const workers = 2;
/** Nothing reports that a file was removed from a disk. */
const lookAgainMs = 60_000;
const restMs = 1_000;
const pageSize = 1_000;
const maxPages = 100;
/** The index key of volumes that name no node, and so may be on any. */
const anyNode = '';

export function volumeInventoryController(context: ControllerContext, call: CallDriver): Runnable {
  const { client, logger } = context;
  const loop = new ControlLoop<CSINode>(context, {
    resource: resources.csiNodes,
    kind: 'CSINode',
    component: 'volume-inventory',
  });
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes, ({ object, old, isGone }) =>
    isGone || old?.status?.phase !== object.status?.phase ? [localNodeOf(object)] : [],
  );
  volumes.addIndexer('localNode', (one) =>
    one.spec?.csi?.driver === localDriver ? [localNodeOf(one) ?? anyNode] : [],
  );
  const claims = loop.watches<PersistentVolumeClaim>(resources.persistentVolumeClaims);
  claims.addIndexer('provisioningName', (claim) => {
    // While a volume is moved or restored, one of its two copies has no PersistentVolume.
    const isMoving = claim.metadata?.annotations?.[transferAnnotation] !== undefined;
    return [provisioningName(claim) ?? (isMoving ? claim.spec?.volumeName : undefined) ?? []].flat();
  });
  const errands = new Errands(loop);

  return loop.runs(
    workers,
    async (csiNode) => {
      if (!hasLocalDriver(csiNode)) return undefined;
      const node = csiNode.metadata!.name!;
      return errands.begin(csiNode, {
        driver: localDriver,
        node,
        work: async () => {
          await compare(csiNode, node);
          return { requeueAfterMs: lookAgainMs };
        },
        failed: async (err) => logger.debug({ err, node }, 'volumes of a node not listed, will be tried again'),
      });
    },
    { concerns: hasLocalDriver, restMs: () => restMs },
  );

  async function compare(csiNode: CSINode, node: string): Promise<void> {
    const known = () => [node, anyNode].flatMap((key) => volumes.byIndex('localNode', key));
    const before = known();
    const onDisk = await list(node);
    const isProvisioning = (name: string) => claims.byIndex('provisioningName', name).length > 0;
    const { orphans, present, absent, relabel } = planInventory({
      node,
      onDisk,
      before,
      after: known(),
      isProvisioning,
    });
    await reportOrphans(csiNode, orphans);
    for (const volume of present) await reportData(volume, node, undefined);
    for (const volume of absent) await reportData(volume, node, await problemOf(volume, node));
    for (const request of relabel)
      await call({ node, driver: localDriver }, Controller.method.controllerModifyVolume, request);
  }

  async function list(node: string): Promise<DiskVolume[]> {
    const found: DiskVolume[] = [];
    let startingToken = '';
    for (let page = 0; page < maxPages; page++) {
      const request = { maxEntries: pageSize, startingToken };
      const { entries, nextToken } = await call({ node, driver: localDriver }, Controller.method.listVolumes, request);
      found.push(...entries.flatMap(({ volume }) => volume ?? []));
      if (nextToken === '') return found;
      startingToken = nextToken;
    }
    throw new Error(`the list of volumes has more than ${maxPages} pages`);
  }

  /** Absence from a list is no proof: the driver has to say so of this volume. @throws Error when it does not answer */
  async function problemOf({ spec }: PersistentVolume, node: string): Promise<DataProblem | undefined> {
    try {
      const request = { volumeId: spec!.csi!.volumeHandle };
      await call({ node, driver: localDriver }, Controller.method.controllerGetVolume, request);
      return undefined;
    } catch (error) {
      if (error instanceof RpcError && error.code === grpcStatus.notFound) return 'DataMissing';
      if (error instanceof RpcError && error.code === grpcStatus.failedPrecondition) return 'DiskMissing';
      throw error;
    }
  }

  async function reportOrphans(csiNode: CSINode, orphans: readonly OrphanedVolume[]): Promise<void> {
    const value = orphans.length > 0 ? JSON.stringify(orphans) : null;
    if (value === (csiNode.metadata?.annotations?.[orphansAnnotation] ?? null)) return;
    await loop.patch(csiNode, { metadata: { annotations: { [orphansAnnotation]: value } } });
    if (orphans.length <= orphansOf(csiNode).length) return;
    const message = `Volumes on this node without a PersistentVolume: ${orphans.length}. See "trimast volume list -A"`;
    loop.recorder.record(csiNode, 'Warning', 'OrphanedVolumes', message);
  }

  async function reportData(volume: PersistentVolume, node: string, problem: DataProblem | undefined): Promise<void> {
    if (dataProblemOf(volume) === problem) return;
    const { name = '', uid } = volume.metadata!;
    const patch = { metadata: { uid, annotations: { [dataProblemAnnotation]: problem ?? null } } };
    if (!(await gone(client.patch(resources.persistentVolumes, { name }, 'merge', patch)))) return;
    const { claimRef } = volume.spec!;
    const claim = claims.get(`${claimRef?.namespace}/${claimRef?.name}`);
    const subject = claim && claim.metadata?.uid === claimRef?.uid ? claim : volume;
    const message = problem && describeDataProblem(problem, node, subject === claim ? claim : undefined);
    if (message) loop.recorder.record(subject, 'Warning', `Volume${problem}`, message);
    else loop.recorder.record(subject, 'Normal', 'VolumeDataFound', `Its data is on node ${node} again.`);
  }
}

function hasLocalDriver({ spec }: CSINode): boolean {
  return spec.drivers?.some(({ name }) => name === localDriver) === true;
}
