import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import { grpcStatus } from '../../../lib/lean-grpc/status.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { attributesClasses } from '../drivers/attributes-class.ts';
import { driverName, FakeStorage, seedNodes } from '../testing/fake-storage.ts';
import { volumeModifierController } from './controller.ts';

const key = { namespace: 'default', name: 'data' };
let h: Harness;
let storage: FakeStorage;
beforeEach(() => {
  h = harness();
  storage = new FakeStorage();
  seedNodes(h.client, 'a');
  const csi = { driver: driverName, volumeHandle: 'vol' };
  const volume: PersistentVolume = { metadata: { name: 'pv' }, spec: { csi } };
  const spec = { volumeName: 'pv', volumeAttributesClassName: 'fast' };
  const claim: PersistentVolumeClaim = { metadata: key, spec, status: { phase: 'Bound' } };
  h.client.seed(resources.persistentVolumes, volume);
  h.client.seed(resources.persistentVolumeClaims, claim);
});
afterEach(() => h.stop());

const fast = { metadata: { name: 'fast' }, driverName, parameters: { iops: '9000' } };
const status = () => h.client.all<PersistentVolumeClaim>(resources.persistentVolumeClaims)[0]?.status;
const start = () => void volumeModifierController(h.context, storage.call).run();

it('a claim waits for its attributes class, and then its volume gets the parameters', async () => {
  start();
  await h.client.until(() => status()?.modifyVolumeStatus?.status === 'Pending');
  await h.client.create(attributesClasses, fast);
  await h.client.until(() => status()?.currentVolumeAttributesClassName === 'fast');
  expect(status()).toEqual({ phase: 'Bound', currentVolumeAttributesClassName: 'fast' });
  expect(h.client.all<PersistentVolume>(resources.persistentVolumes)[0]?.spec?.volumeAttributesClassName).toBe('fast');
  expect(storage.calls).toMatchObject([
    { method: 'ControllerModifyVolume', request: { volumeId: 'vol', mutableParameters: { iops: '9000' } } },
  ]);
});

it('a change that the driver refuses is infeasible, and can be withdrawn', async () => {
  h.client.seed(attributesClasses, fast);
  storage.answers.ControllerModifyVolume = FakeStorage.refuse(grpcStatus.invalidArgument, 'too fast');
  start();
  await h.client.until(() => status()?.modifyVolumeStatus?.status === 'Infeasible');
  expect(status()?.conditions).toMatchObject([
    { type: 'ModifyVolumeError', message: expect.stringMatching('too fast') },
  ]);
  await h.client.patch(resources.persistentVolumeClaims, key, 'merge', { spec: { volumeAttributesClassName: null } });
  await h.client.until(() => status()?.modifyVolumeStatus === undefined);
  expect(status()).toEqual({ phase: 'Bound' });
});
