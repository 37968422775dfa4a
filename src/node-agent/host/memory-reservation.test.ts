import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createCgroups } from '../cgroups/cgroups.ts';
import { readSignals } from '../eviction/signals.ts';
import { hollowMachine } from '../node/machine.ts';
import { podsMemoryLimit } from '../node/reserved.ts';
import { MemoryReservation } from './memory-reservation.ts';

const mebibyte = 2 ** 20;
const limit = String(1000 * mebibyte);

/** A cgroup v2 tree whose pods use `usedMib`, of which `cacheMib` is inactive page cache. */
function node(max: string, usedMib: number, cacheMib = 0) {
  const root = mkdtempSync(join(tmpdir(), 'memory-reservation-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const at of ['', 'p', 'p/kubepods', 'p/kubepods/burstable', 'p/kubepods/besteffort']) {
    mkdirSync(join(root, at), { recursive: true });
    writeFileSync(join(root, at, 'cgroup.controllers'), 'memory');
  }
  const file = (name: string) => join(root, 'p/kubepods', name);
  const files = {
    ...{ 'memory.max': max, 'memory.reclaim': '' },
    'memory.current': String(usedMib * mebibyte),
    'memory.stat': `inactive_file ${cacheMib * mebibyte}`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(file(name), text);
  const sizes = { limitBytes: 1000 * mebibyte + 5, allocatableBytes: 900 * mebibyte };
  const reservation = new MemoryReservation({ root, cgroup: '/p/kubepods', ...sizes });
  return { root, reservation, read: (name: string) => readFileSync(file(name), 'utf8') };
}

test('the limit excludes both reservations but not the eviction threshold, and is absent without them', () => {
  const machine = hollowMachine('n1');
  const settings = { systemReserved: { memory: '1Gi' }, kubeReserved: { memory: '2Gi' } };
  expect(podsMemoryLimit(machine, settings)).toBe(machine.memoryBytes - 3 * 2 ** 30);
  expect(podsMemoryLimit(machine, { systemReserved: { cpu: '1' } })).toBeUndefined();
});

test('the limit is set while the pods use well less, and eviction then sees what is left of it', async () => {
  const { root, reservation, read } = node('max', 800, 100);
  expect(await reservation.reconcile()).toBeUndefined();
  expect(read('memory.max')).toBe(limit);
  expect(await reservation.availableBytes()).toBe(300 * mebibyte);
  expect((await readSignals(root, undefined, 7))[0]).toMatchObject({ name: 'memory.available', available: 7 });
});

test.each([
  ['pods that are near the limit', 850, 0, false],
  ['page cache that the kernel did not drop', 2000, 1500, true],
])('%s: the limit is not set, no pod is evicted for it, and the node says so', async (_, used, cache, reclaims) => {
  const { reservation, read } = node('max', used, cache);
  expect(await reservation.reconcile()).toMatchObject({ reason: 'MemoryReservationNotEnforced' });
  expect([read('memory.max'), await reservation.availableBytes()]).toEqual(['max', undefined]);
  expect(read('memory.reclaim') !== '').toBe(reclaims);
});

test('a limit that is in force survives an agent restart on a full node, and is lifted with the setting', async () => {
  const { root, reservation, read } = node(limit, 990);
  const options = { root, parent: '/p', podPidsLimit: 0, nodeCpuMilli: 1000 };
  await createCgroups({ ...options, keepsMemoryLimit: true });
  expect([await reservation.reconcile(), read('memory.max')]).toEqual([undefined, limit]);
  await createCgroups(options);
  expect(read('memory.max')).toMatch(/^max/);
});

/** Pods with `anonymous` memory, active page `cache` and `shmem`, in MiB, in either cgroup version. */
function cachingNode(version: number, maxMib: number, { anonymous = 100, cache = 0, shmem = 0 }) {
  const root = mkdtempSync(join(tmpdir(), 'memory-reservation-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [max, used, active, file] = [maxMib, anonymous + cache + shmem, cache, cache + shmem].map((n) => n * mebibyte);
  const v1 = {
    ...{ 'memory/p/memory.limit_in_bytes': max, 'memory/p/memory.usage_in_bytes': used },
    ...{ 'cpuacct/p/cpuacct.usage': 0, 'pids/p/pids.current': 1 },
    'memory/p/memory.stat': `active_file 0\ntotal_cache ${file}\ntotal_active_file ${active}`,
  };
  const v2 = {
    ...{ 'p/memory.max': max, 'p/memory.current': used, 'p/memory.reclaim': '' },
    ...{ 'cgroup.controllers': 'memory', 'p/cpu.stat': '', 'p/pids.current': 1 },
    'p/memory.stat': `file ${file}\nactive_file ${active}`,
  };
  for (const [path, text] of Object.entries(version === 1 ? v1 : v2)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), String(text));
  }
  const sizes = { limitBytes: 1000 * mebibyte, allocatableBytes: 900 * mebibyte };
  const reservation = new MemoryReservation({ root, cgroup: '/p', ...sizes });
  return { reservation, read: (path: string) => readFileSync(join(root, path), 'utf8') };
}

test.each([1, 2])('cgroup v%i: active page cache is available memory, but shared memory is not', async (version) => {
  const { reservation } = cachingNode(version, 1000, { cache: 690, shmem: 200 });
  await reservation.reconcile();
  expect(await reservation.availableBytes()).toBe(700 * mebibyte);
});

test('cgroup v1: active page cache does not delay the limit', async () => {
  const { reservation, read } = cachingNode(1, 2000, { cache: 1500 });
  expect([await reservation.reconcile(), read('memory/p/memory.limit_in_bytes')]).toEqual([undefined, limit]);
});

test('cgroup v2: active page cache is reclaimed, and the limit waits until it is gone', async () => {
  const { reservation, read } = cachingNode(2, 2000, { cache: 1500 });
  await reservation.reconcile();
  expect([read('p/memory.reclaim'), read('p/memory.max')]).toEqual([791, 2000].map((n) => String(n * mebibyte)));
});

test.each([1, 2])(
  'cgroup v%i: while a lower limit waits, eviction sees what is left of the old one',
  async (version) => {
    const { reservation } = cachingNode(version, 2000, { anonymous: 1950 });
    expect(await reservation.reconcile()).toMatchObject({ reason: 'MemoryReservationNotEnforced' });
    expect(await reservation.availableBytes()).toBe(50 * mebibyte);
  },
);
