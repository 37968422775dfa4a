import { mkdtemp, rm, statfs, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import type { VolumeUsage } from '../volumes/volume-state.ts';
import { ClaimVolumes, claimMetrics } from './claim-usage.ts';

/** A clock whose timers never fire, so that a slow `stat` on a busy host cannot time out. */
const patient = { ...systemClock, setTimer: () => () => {} };

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'claims-test-'));
});
afterEach(async () => {
  await rm(folder, { recursive: true });
});

it("reports the size of the volume's file system, and nothing for a symlink or a missing path", async () => {
  const volumes = new ClaimVolumes(patient);
  const { blocks, bsize, files } = await statfs(folder);
  expect(await volumes.state(folder)).toMatchObject({ usage: { capacityBytes: blocks * bsize, inodes: files } });
  await symlink(folder, join(folder, 'link'));
  expect(await volumes.state(join(folder, 'link'))).toBeUndefined();
  expect(await volumes.state(join(folder, 'nothing'))).toBeUndefined();
});

it('prefers the usage that the driver reports, and falls back to the file system', async () => {
  const volumes = new ClaimVolumes(patient);
  const usage = { capacityBytes: 10, availableBytes: 4, usedBytes: 5, inodes: 3, inodesFree: 1, inodesUsed: 2 };
  const { bsize, blocks } = await statfs(folder);
  expect(await volumes.state(folder, async () => ({ usage, problem: '' }))).toEqual({ usage, problem: '' });
  const found = await volumes.state(folder, () => Promise.reject(new Error('away')));
  expect(found?.usage?.capacityBytes).toBe(blocks * bsize);
});

it('times out on an unresponsive file system, and sends no second query while the first is pending', async () => {
  const impatient = {
    ...systemClock,
    setTimer(_: number, callback: () => void) {
      callback();
      return () => {};
    },
  };
  let answer: (usage: VolumeUsage | undefined) => void = () => {};
  let asked = 0;
  const volumes = new ClaimVolumes(impatient, () => {
    asked++;
    return new Promise((resolve) => {
      answer = resolve;
    });
  });
  expect(await volumes.state(folder)).toBeUndefined();
  await vi.waitFor(() => expect(asked).toBe(1));
  expect(await volumes.state(folder)).toBeUndefined();
  await new Promise((resolve) => setImmediate(resolve));
  expect(asked).toBe(1);
  answer(undefined);
});

it('a claim used by several pods has one series per metric', () => {
  const usage = { capacityBytes: 10, availableBytes: 4, usedBytes: 5, inodes: 3, inodesFree: 1, inodesUsed: 2 };
  const claim = { namespace: 'default', claim: 'data', state: { usage } };
  const lines = claimMetrics([claim, claim])
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));
  expect(lines).toEqual([
    'kubelet_volume_stats_capacity_bytes{namespace="default",persistentvolumeclaim="data"} 10',
    'kubelet_volume_stats_available_bytes{namespace="default",persistentvolumeclaim="data"} 4',
    'kubelet_volume_stats_used_bytes{namespace="default",persistentvolumeclaim="data"} 5',
    'kubelet_volume_stats_inodes{namespace="default",persistentvolumeclaim="data"} 3',
    'kubelet_volume_stats_inodes_free{namespace="default",persistentvolumeclaim="data"} 1',
    'kubelet_volume_stats_inodes_used{namespace="default",persistentvolumeclaim="data"} 2',
  ]);
  expect(claimMetrics([])).toBe('');
  expect(claimMetrics([{ ...claim, state: { usage, problem: 'it is on fire' } }])).toContain(
    'kubelet_volume_stats_health_status_abnormal{namespace="default",persistentvolumeclaim="data"} 1',
  );
});
