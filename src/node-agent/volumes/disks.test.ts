/** Tests that a local volume is mounted and released through the same path as any CSI volume. */
import { spawnSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import type { Volume } from '../../api/generated/types/core-v1.ts';
import type { CSINode } from '../../api/generated/types/storage-v1.ts';
import { ApiError } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { Controller, VolumeCapability_AccessMode_Mode as Mode } from '../../gen/csi/v1/csi_pb.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import type { AgentConfig } from '../config.ts';
import type { PodObjects } from '../pod/env.ts';
import type { NodeApi } from '../session/node-api.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { unmountAll } from '../testing/unmount-all.ts';
import { CsiVolumes } from './csi/index.ts';
import { startDisks } from './disks.ts';
import { KubeletFolder } from './kubelet-folder.ts';
import { createMounter } from './mounts.ts';
import { createDiskStorage } from './pod-storage.ts';

const canMount = process.getuid?.() === 0 && spawnSync('losetup', ['--find']).status === 0;
const driver = 'local.trimast.io';

it.skipIf(!canMount)(
  'data that a pod writes to a local volume is kept for the next pod, and is removed with the volume',
  async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'disks-test-'));
    const mounter = createMounter();
    const objects = new Map<string, TypedObject>([
      ['nodes', { metadata: { name: 'worker-1', uid: 'n1' } }],
      ['csidrivers', { metadata: { name: driver }, spec: { attachRequired: false } } as TypedObject],
    ]);
    const put = async <T>(resource: string, object: TypedObject) => objects.set(resource, object).get(resource) as T;
    const api: NodeApi = {
      list: () => Promise.reject(new Error('not expected')),
      delete: () => Promise.reject(new Error('not expected')),
      async get<T>({ resource }: { resource: string }) {
        if (!objects.has(resource)) throw new ApiError('NotFound', resource);
        return objects.get(resource) as T;
      },
      create: ({ resource }, object) => put(resource, object),
      update: ({ resource }, object) => put(resource, object),
      merge: ({ resource }, _key, patch) => put(resource, { ...objects.get(resource), ...patch }),
    };
    const folder = new KubeletFolder(join(dataDir, 'kubelet'));
    const drivers = new CsiVolumes({
      nodeName: 'worker-1',
      folder,
      mounter,
      cluster: async () => ({ api, issueToken: async () => ({ token: '', expiresAtMs: 0 }) }),
      onVolumesInUse: async () => undefined,
      clock: systemClock,
      logger: silentLogger,
    });
    await drivers.start();
    const disks = await startDisks({ nodeName: 'worker-1', dataDir } as AgentConfig, folder, silentLogger);
    try {
      const registered = () => (objects.get('csinodes') as CSINode | undefined)?.spec.drivers;
      await vi.waitFor(
        () => expect(registered()).toMatchObject([{ name: driver, topologyKeys: [`topology.${driver}/node`] }]),
        { timeout: 60_000 },
      );
      const { volume } = await drivers.driver(driver).call(Controller.method.createVolume, {
        name: 'pvc-1',
        capacityRange: { requiredBytes: 32n * 1024n ** 2n },
        volumeCapabilities: [
          { accessMode: { mode: Mode.SINGLE_NODE_WRITER }, accessType: { case: 'mount', value: {} } },
        ],
      });
      const storage = createDiskStorage({
        root: join(dataDir, 'pods'),
        memoryRoot: join(dataDir, 'secrets'),
        logsRoot: join(dataDir, 'logs'),
        clusterDomain: 'cluster.local',
        mounter,
        drivers,
      });
      const csi = { driver, volumeHandle: volume!.volumeId };
      const known: PodObjects = {
        configMap: () => undefined,
        secret: () => undefined,
        claim: () => ({ status: { phase: 'Bound' } }),
        volumeOfClaim: () => ({ metadata: { name: 'pvc-1' }, spec: { csi, accessModes: ['ReadWriteOnce'] } }),
      };
      const claimed: Volume = { name: 'data', persistentVolumeClaim: { claimName: 'mine' } };
      const container = testContainer('app', { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
      const podOf = (uid: string) => testPod({ volumes: [claimed], containers: [container] }, { uid });
      const show = async (uid: string) => {
        const pod = podOf(uid);
        const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
        await storage.prepare(pod, { pod, podIps: [], hostIp: '192.0.2.1', nodeName: 'n', allocatable }, known);
        const mounts = { pod, container, attempt: 0, env: [], podIps: [], hasRecursiveReadOnly: false };
        return (await storage.mounts(mounts))[0]!.hostPath;
      };
      await writeFile(join(await show('first'), 'file'), 'kept');
      await storage.remove(podOf('first').metadata);
      expect(await readFile(join(await show('second'), 'file'), 'utf8')).toBe('kept');
      await storage.remove(podOf('second').metadata);
      await drivers.driver(driver).call(Controller.method.deleteVolume, { volumeId: volume!.volumeId });
      expect(await readdir(join(dataDir, 'disk/volumes'))).toEqual([]);
    } finally {
      drivers.stop();
      disks.stop();
      await unmountAll(mounter, dataDir);
      await rm(dataDir, { recursive: true });
    }
  },
);
