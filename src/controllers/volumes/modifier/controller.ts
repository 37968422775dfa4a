/**
 * Applies the VolumeAttributesClass that a bound claim names to its volume, in place of the external-resizer sidecar.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttributesClass } from '../../../api/generated/types/storage-v1.ts';
import { resources } from '../../../api/types.ts';
import { keyOf } from '../../../client/object-cache.ts';
import { Controller } from '../../../gen/csi/v1/csi_pb.ts';
import { RpcError } from '../../../lib/grpc/rpc-error.ts';
import { grpcStatus } from '../../../lib/lean-grpc/status.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { PendingWrites } from '../../runtime/pending-writes.ts';
import { rewrite } from '../../shared/rewrite.ts';
import { attributesClasses, mutableParameters } from '../drivers/attributes-class.ts';
import type { CallDriver } from '../drivers/call-driver.ts';
import { ControllerCan, Drivers } from '../drivers/drivers.ts';
import { Errands, onlyNodeOf } from '../drivers/errands.ts';
import { isToModify, type ModifyState, modified, modifying } from './plan.ts';

const workers = 4;
/**
 * The recheck interval for a driver whose volumes Trimast does not modify, such as one with its own sidecar, which may
 * be removed later.
 */
const lookAgainMs = 60_000;

type Status = NonNullable<PersistentVolumeClaim['status']>;

export function volumeModifierController(context: ControllerContext, call: CallDriver): Runnable {
  const { client, clock } = context;
  const loop = new ControlLoop<PersistentVolumeClaim>(context, {
    resource: resources.persistentVolumeClaims,
    kind: 'PersistentVolumeClaim',
    component: 'volume-modifier',
  });
  loop.objects.addIndexer('isToModify', (claim) => (isToModify(claim) ? ['yes'] : []));
  const waiting = () => loop.objects.byIndex('isToModify', 'yes');
  const volumes = loop.watches<PersistentVolume>(resources.persistentVolumes);
  const classes = loop.watches<VolumeAttributesClass>(attributesClasses, waiting);
  const drivers = new Drivers(loop, call, waiting);
  const errands = new Errands(loop);
  const writes = new PendingWrites(loop.objects);
  loop.awaits(writes);

  return loop.runs(
    workers,
    async (claim) => {
      const volume = volumes.get(claim.spec?.volumeName ?? '');
      if (!isToModify(claim) || !volume?.spec?.csi) return undefined;
      const { driver } = volume.spec.csi;
      const target = claim.spec?.volumeAttributesClassName ?? '';
      return errands.begin(claim, {
        driver,
        node: onlyNodeOf(drivers.placesOf(volume)),
        work: async () => {
          if (!(await drivers.isOurs(driver, 'resize'))) return { requeueAfterMs: lookAgainMs };
          if (target !== '') await modify(claim, volume, target);
          await writeStatus(claim, (status) => modified(status, target));
          return undefined;
        },
        failed: async (error) => {
          loop.recorder.record(claim, 'Warning', 'VolumeModifyFailed', error.message);
          if (target === '') return;
          const isRefused = error instanceof RpcError && error.code === grpcStatus.invalidArgument;
          const state: ModifyState = isRefused ? 'Infeasible' : classes.get(target) ? 'InProgress' : 'Pending';
          await writeStatus(claim, (status) => modifying(status, target, state, clock.nowMs(), error.message));
        },
      });
    },
    { concerns: isToModify },
  );

  async function modify(claim: PersistentVolumeClaim, volume: PersistentVolume, target: string): Promise<void> {
    const name = volume.metadata!.name!;
    const { driver, volumeHandle, controllerExpandSecretRef: secret } = volume.spec!.csi!;
    const parameters = mutableParameters(target, classes.get(target), driver);
    if (!(await drivers.abilities(driver))?.controller.has(ControllerCan.MODIFY_VOLUME))
      throw new Error(`driver "${driver}" does not support VolumeAttributesClasses`);
    if (claim.status?.modifyVolumeStatus?.targetVolumeAttributesClassName !== target)
      await writeStatus(claim, (status) => modifying(status, target, 'InProgress', clock.nowMs()));
    await drivers.ask(driver, drivers.placesOf(volume), Controller.method.controllerModifyVolume, {
      volumeId: volumeHandle,
      mutableParameters: parameters,
      secrets: await drivers.secret(secret?.name, secret?.namespace),
    });
    const patch = { metadata: { uid: volume.metadata?.uid }, spec: { volumeAttributesClassName: target } };
    await client.patch(resources.persistentVolumes, { name }, 'merge', patch);
    loop.recorder.record(
      claim,
      'Normal',
      'VolumeModifySuccessful',
      `volume ${name} now uses VolumeAttributesClass "${target}"`,
    );
  }

  async function writeStatus({ metadata }: PersistentVolumeClaim, change: (status: Status) => Status): Promise<void> {
    const key = { namespace: metadata?.namespace, name: metadata!.name! };
    const next = (current: PersistentVolumeClaim) =>
      current.metadata?.uid === metadata?.uid ? { ...current, status: change(current.status ?? {}) } : undefined;
    const written = await rewrite(client, resources.persistentVolumeClaims, key, next, 'status');
    if (written) writes.created(keyOf(written), written);
  }
}
