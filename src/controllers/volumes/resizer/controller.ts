/**
 * Expands CSI volumes when their claim requests more space, in place of the external-resizer sidecar. If the file
 * system must grow too, the claim's status says so, and the node that mounts the volume does it.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import {
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
  unitValue,
} from '../../../api/meta/quantity.ts';
import { resources } from '../../../api/types.ts';
import { claimSize, volumeSize } from '../../../api/volume-binding/facts.ts';
import { growing, grown, growthState, isNodeToGrow, isToGrow } from '../../../api/volume-binding/growth.ts';
import { keyOf } from '../../../client/object-cache.ts';
import { Controller } from '../../../gen/csi/v1/csi_pb.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { rewriteExactly } from '../../shared/rewrite.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, Drivers } from '../drivers/drivers.ts';
import { Errands, onlyNodeOf } from '../drivers/errands.ts';
import { capability, sizeText } from '../provisioner/request.ts';

const workers = 4;
/**
 * The recheck interval for a driver whose volumes Trimast does not expand, such as one with its own sidecar, which may
 * be removed later.
 */
const lookAgainMs = 60_000;
/** The gRPC codes after which an expansion is not retried: INVALID_ARGUMENT, NOT_FOUND and OUT_OF_RANGE. */
const infeasible: ReadonlySet<unknown> = new Set([3, 5, 11]);

type Status = PersistentVolumeClaim['status'];

export function volumeResizerController(context: ControllerContext, call: CallDriver): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<PersistentVolumeClaim>(context, {
    resource: resources.persistentVolumeClaims,
    kind: 'PersistentVolumeClaim',
    component: 'volume-resizer',
  });
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  loop.objects.addIndexer('growingOn', (claim) => {
    const driver = isToGrow(claim) && volumes.get(claim.spec?.volumeName ?? '')?.spec?.csi?.driver;
    return driver ? [driver] : [];
  });
  const drivers = new Drivers(loop, call, (driver) => loop.objects.byIndex('growingOn', driver));
  const errands = new Errands(loop);
  const writes = new PendingWrites(loop.objects);
  loop.awaits(writes);

  return loop.runs(
    workers,
    async (claim) => {
      const volume = volumes.get(claim.spec?.volumeName ?? '');
      const size = claimSize(claim);
      if (!isToGrow(claim) || !volume?.spec?.csi) return undefined;
      // If the node must expand next or the size is infeasible, do nothing until the requested size changes.
      const isSame = formatQuantity(size) === String(claim.status?.allocatedResources?.storage);
      if (isSame && (isNodeToGrow(claim) || growthState(claim) === 'ControllerResizeInfeasible')) return undefined;
      const { driver } = volume.spec.csi;
      return errands.begin(claim, {
        driver,
        node: onlyNodeOf(drivers.placesOf(volume)),
        work: async () => {
          if (!(await drivers.isOurs(driver, 'resize'))) return { requeueAfterMs: lookAgainMs };
          await grow(claim, volume, size);
          return undefined;
        },
        failed: (error) => reportFailure(claim, size, error),
      });
    },
    { concerns: isToGrow },
  );

  async function grow(claim: PersistentVolumeClaim, volume: PersistentVolume, size: Quantity): Promise<void> {
    const name = volume.metadata!.name!;
    const { accessModes, volumeMode, mountOptions } = volume.spec!;
    const { driver, volumeHandle, fsType = '', controllerExpandSecretRef: ref } = volume.spec!.csi!;
    const { controller, canGrow } = (await drivers.abilities(driver))!;
    const isController = controller.has(ControllerCan.EXPAND_VOLUME);
    if (!isController && !canGrow) throw new Error(`driver "${driver}" cannot expand volumes`);
    await writeStatus(claim, (status) =>
      growing(status, size, 'ControllerResizeInProgress', { type: 'Resizing' }, clock.nowMs()),
    );
    let isForNode = true;
    let reached = size;
    if (isController) {
      loop.recorder.record(claim, 'Normal', 'Resizing', `driver "${driver}" is resizing volume ${name}`);
      const answer = await drivers.ask(driver, drivers.placesOf(volume), Controller.method.controllerExpandVolume, {
        volumeId: volumeHandle,
        capacityRange: { requiredBytes: BigInt(unitValue(size)) },
        secrets: await drivers.secret(ref?.name, ref?.namespace),
        volumeCapability: capability(accessModes?.[0], volumeMode, fsType, mountOptions ?? []),
      });
      isForNode = answer.nodeExpansionRequired;
      if (answer.capacityBytes > 0n) reached = parseQuantity(sizeText(answer.capacityBytes));
    }
    await rewriteExactly(client, resources.persistentVolumes, volume, (current) => {
      if (compareQuantities(volumeSize(current), reached) >= 0) return undefined;
      const capacity = { ...current.spec?.capacity, storage: formatQuantity(reached) };
      return { ...current, spec: { ...current.spec, capacity } };
    });
    if (isForNode) {
      const message = 'Waiting for user to (re-)start a pod to finish file system resize of volume on node.';
      const condition = { type: 'FileSystemResizePending', message };
      await writeStatus(claim, (status) => growing(status, size, 'NodeResizePending', condition, clock.nowMs()));
      const why = 'Require file system resize of volume on node';
      loop.recorder.record(claim, 'Normal', 'FileSystemResizeRequired', why);
    } else {
      await writeStatus(claim, (status) => grown(status, reached));
      loop.recorder.record(claim, 'Normal', 'VolumeResizeSuccessful', 'Resize volume succeeded');
    }
  }

  async function reportFailure(claim: PersistentVolumeClaim, size: Quantity, error: Error): Promise<void> {
    const message = `resize volume "${claim.spec?.volumeName}" failed: ${error.message}`;
    loop.recorder.record(claim, 'Warning', 'VolumeResizeFailed', message);
    const isFinal = infeasible.has((error as Error & { readonly code?: unknown }).code);
    const state = isFinal ? 'ControllerResizeInfeasible' : 'ControllerResizeInProgress';
    const condition = { type: 'ControllerResizeError', message: error.message };
    await writeStatus(claim, (status) => growing(status, size, state, condition, clock.nowMs()));
  }

  async function writeStatus(claim: PersistentVolumeClaim, change: (status: Status) => Status): Promise<void> {
    const next = (current: PersistentVolumeClaim) => ({ ...current, status: change(current.status) });
    const written = await rewriteExactly(client, resources.persistentVolumeClaims, claim, next, 'status');
    if (written) writes.created(keyOf(written), written);
  }
}
