import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { Controller } from '../../gen/csi/v1/csi_pb.ts';
import { grpcStatus } from '../../lib/lean-grpc/status.ts';
import { copySteps } from './copy-steps.ts';
import { Disk } from './disk.ts';
import { canMount, mountDisk } from './testing/file-systems.ts';
import { TestDriver } from './testing/test-driver.ts';

vi.mock('./copy-steps.ts', { spy: true });
const real = await vi.importActual<typeof import('./copy-steps.ts')>('./copy-steps.ts');

describe.skipIf(!canMount)('a CSI snapshot on a disk without reflinks', () => {
  let driver: TestDriver;
  beforeEach(() => {
    driver = new TestDriver();
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await driver.remove();
  }, 120_000);

  /** Takes a snapshot of a new, mounted volume, and calls `during` after the first copy pass, before the freeze. */
  async function takeSnapshot(during: (signal: AbortSignal | undefined) => Promise<void>) {
    await mountDisk(driver.disk, 'ext4', 96);
    await driver.start();
    const sourceVolumeId = await driver.createVolume('claim', 32n);
    await driver.mount(sourceVolumeId);
    vi.mocked(copySteps).mockImplementationOnce((volume, to, canceled) => {
      const steps = real.copySteps(volume, to, canceled);
      return { ...steps, copyAll: (signal) => steps.copyAll(signal).then(() => during(canceled)) };
    });
    return driver.controller.unary(Controller.method.createSnapshot, { name: 'one', sourceVolumeId });
  }

  test('has a creation time that is not before the end of the first copy pass', async () => {
    let lastWriteMs = 0;
    const { snapshot } = await takeSnapshot(async () => {
      lastWriteMs = Date.now();
    });
    const { seconds, nanos } = snapshot!.creationTime!;
    expect(Number(seconds) * 1000 + nanos / 1e6).toBeGreaterThanOrEqual(lastWriteMs);
  });

  test('fails when its disk fills up', async () => {
    const taking = takeSnapshot(async (signal) => {
      vi.spyOn(Disk.prototype, 'allocatable').mockResolvedValue(0);
      await vi.waitFor(() => expect(signal?.aborted).toBe(true), { timeout: 10_000 });
    });
    await expect(taking).rejects.toMatchObject({ code: grpcStatus.resourceExhausted });
  });
});
