import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { testContainer, testPod } from '../testing/pods.ts';
import { cpuWeight, largerLimits, podCgroup, podLimitsOf } from './cgroup-plan.ts';
import { createCgroups } from './cgroups.ts';
import { readCgroupFeatures } from './features.ts';

const amounts = (cpu: string, memory: string) => ({ requests: { cpu, memory }, limits: { cpu, memory } });
const pod = (uid: string, ...resources: object[]) =>
  testPod({ containers: resources.map((of, i) => testContainer(`c${i}`, { resources: of })) }, { uid });

describe('podLimitsOf', () => {
  it.each([
    ['Guaranteed', pod('a', amounts('1', '100'), amounts('500m', '50')), '/p/kubepods/poda', 1536, 150_000, 150],
    [
      'Burstable, with an unlimited container',
      pod('b', amounts('1', '100'), {}),
      '/p/kubepods/burstable/podb',
      1024,
      0,
      0,
    ],
    ['BestEffort', pod('c', {}), '/p/kubepods/besteffort/podc', 2, 0, 0],
  ])('%s', (_, of, folder, cpuShares, cpuQuotaUs, memoryBytes) => {
    expect(podCgroup('/p', of)).toBe(folder);
    expect(podLimitsOf(of, 100)).toEqual({ cpuShares, cpuQuotaUs, memoryBytes, pids: 100 });
  });

  it('largerLimits takes the larger of each limit, and treats no limit as the largest', () => {
    const a = { cpuShares: 2, cpuQuotaUs: 0, memoryBytes: 5, pids: 1 };
    const b = { cpuShares: 3, cpuQuotaUs: 7, memoryBytes: 6, pids: 1 };
    expect(largerLimits(a, b)).toEqual({ cpuShares: 3, cpuQuotaUs: 0, memoryBytes: 6, pids: 1 });
  });

  it('cpuWeight converts 2, 1024 and 262144 shares to the cgroup v2 weights 1, 100 and 10000', () => {
    expect([2, 1024, 262_144].map(cpuWeight)).toEqual([1, 100, 10_000]);
  });
});

describe('createCgroups', () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'cgroups-test-'));
  });
  afterEach(async () => {
    await rm(root, { recursive: true });
  });

  /** The kernel creates these files with each cgroup directory; the test has to create them in advance. */
  async function folder(path: string, files: readonly string[]): Promise<void> {
    await mkdir(join(root, path), { recursive: true });
    for (const name of files) await writeFile(join(root, path, name), '');
  }
  const read = (path: string) => readFile(join(root, path), 'utf8');
  const options = () => ({ parent: '/p', podPidsLimit: 100, nodeCpuMilli: 4000, root });

  it('writes limits to the cgroup v1 hierarchies, lowers them with apply but not with widen, and lists the pods', async () => {
    const guaranteed = pod('a', amounts('1', '100'));
    const burstable = pod('b', { requests: { cpu: '2' } });
    for (const at of ['p/kubepods', 'p/kubepods/poda', 'p/kubepods/burstable', 'p/kubepods/burstable/podb']) {
      await folder(`cpu/${at}`, ['cpu.shares', 'cpu.cfs_quota_us', 'cpu.cfs_period_us']);
      await folder(`memory/${at}`, ['memory.limit_in_bytes']);
      await folder(`pids/${at}`, ['pids.max']);
    }
    const cgroups = await createCgroups(options());
    await cgroups.apply(guaranteed);
    await cgroups.apply(burstable);
    expect(await read('cpu/p/kubepods/cpu.shares')).toBe('4096');
    expect(await read('cpu/p/kubepods/poda/cpu.cfs_quota_us')).toBe('100000');
    expect(await read('memory/p/kubepods/poda/memory.limit_in_bytes')).toBe('100');
    expect(await read('pids/p/kubepods/poda/pids.max')).toBe('100');
    expect(await read('cpu/p/kubepods/burstable/cpu.shares')).toBe('2048');
    await cgroups.widen(pod('a', amounts('500m', '50')));
    expect(await read('memory/p/kubepods/poda/memory.limit_in_bytes')).toBe('100');
    await cgroups.apply(pod('a', amounts('500m', '50')));
    expect((await read('memory/p/kubepods/poda/memory.limit_in_bytes')).slice(0, 2)).toBe('50');
    expect((await cgroups.list()).sort()).toEqual(['a', 'b']);
  });

  it('creates directories only in the cgroup v1 hierarchies that are mounted', async () => {
    await folder('pids', ['cgroup.procs']);
    await folder('hugetlb', []);
    await createCgroups(options());
    expect([await readdir(join(root, 'pids/p')), await readdir(join(root, 'hugetlb'))]).toEqual([['kubepods'], []]);
    expect(readCgroupFeatures('/p', root).hasHugetlb).toBe(false);
  });

  it('in v2, limits huge pages and lifts the CPU quota of a pod with exclusive CPUs, but sets no huge page limit on a running pod that requests none', async () => {
    const files = ['cgroup.controllers', 'cgroup.subtree_control', 'cpu.max', 'hugetlb.2MB.max', 'hugetlb.1GB.max'];
    const classes = ['p/kubepods/burstable', 'p/kubepods/besteffort'];
    for (const at of ['', 'p', 'p/kubepods', ...classes, 'p/kubepods/poda', 'p/kubepods/podb']) {
      await folder(at, files);
      await writeFile(join(root, at, 'cgroup.controllers'), 'cpu hugetlb\n');
    }
    const hugePages = [
      { resource: 'hugepages-2Mi', cgroupSize: '2MB', totalBytes: 2 ** 30 },
      { resource: 'hugepages-1Gi', cgroupSize: '1GB', totalBytes: 0 },
    ];
    const cgroups = await createCgroups({ ...options(), hugePages, hasExclusiveCpus: (uid) => uid === 'a' });
    const asked = { cpu: '1', memory: '100', 'hugepages-2Mi': '4Mi' };
    await cgroups.apply(pod('a', { requests: asked, limits: asked }));
    await cgroups.apply(pod('b', amounts('1', '100')));
    const values = (uid: string) => Promise.all(files.slice(2).map((name) => read(`p/kubepods/pod${uid}/${name}`)));
    expect(await values('a')).toEqual(['max 100000', '4194304', '0']);
    expect(await values('b')).toEqual(['100000 100000', '', '']);
    expect(await read('p/cgroup.subtree_control')).toBe('+cpu +hugetlb');
  });

  it('in v2, enables the available controllers for child cgroups, and widen keeps a limit that an earlier agent set', async () => {
    const files = ['cgroup.controllers', 'cgroup.subtree_control', 'cpu.weight', 'cpu.max', 'memory.max', 'pids.max'];
    for (const at of ['', 'p', 'p/kubepods', 'p/kubepods/poda', 'p/kubepods/burstable', 'p/kubepods/besteffort']) {
      await folder(at, files);
      await writeFile(join(root, at, 'cgroup.controllers'), 'cpu memory pids rdma\n');
    }
    const cgroups = await createCgroups(options());
    await cgroups.apply(pod('a', amounts('1', '100')));
    expect(await read('p/kubepods/poda/cpu.max')).toBe('100000 100000');
    expect(await read('p/kubepods/poda/memory.max')).toBe('100');
    expect(await read('p/kubepods/poda/cgroup.subtree_control')).toBe('+cpu +memory +pids');
    expect(await readdir(dirname(join(root, 'p/kubepods/poda')))).toContain('poda');

    // A new agent process, which did not create this cgroup.
    const next = await createCgroups(options());
    await next.widen(pod('a', amounts('1', '050')));
    expect(await read('p/kubepods/poda/memory.max')).toBe('100');
  });
});
