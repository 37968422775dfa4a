import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Node } from '../../../gen/csi/v1/csi_pb.ts';
import { DriverSocket } from './driver-socket.ts';
import { FakeDriver } from './testing/fake-driver.ts';

let folder: string;
let driver: FakeDriver;
let socket: DriverSocket;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'driver-socket-'));
  driver = new FakeDriver({ name: 'd', nodeId: 'one', root: folder });
  await driver.start(folder);
  socket = new DriverSocket(join(folder, 'd-reg.sock'));
});
afterEach(async () => {
  socket.close();
  driver.stop();
  await rm(folder, { recursive: true });
});

it('returns readable errors for a driver that hangs and for one that has stopped', async () => {
  const stage = () => socket.call(Node.method.nodeStageVolume, { volumeId: 'vol' }, 500);
  driver.failures.set('nodeStageVolume', 'hangs');
  await expect(stage()).rejects.toThrow(
    'rpc error: code = DeadlineExceeded desc = the driver has not responded to NodeStageVolume within 0.5 s',
  );
  driver.stop();
  // The first call may fail differently, while the connection is still closing.
  await stage().catch(() => undefined);
  await expect(stage()).rejects.toThrow(
    "rpc error: code = Unavailable desc = cannot connect to the driver's socket: check that the driver is running",
  );
});

it("keeps a running driver's own error about a connection", async () => {
  const details = 'cannot connect to the storage backend: connection refused';
  driver.failures.set('nodeStageVolume', { code: 14, details });
  await expect(socket.call(Node.method.nodeStageVolume, { volumeId: 'vol' })).rejects.toThrow(details);
});
