import { link, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readCgroupUsage } from '../cgroups/usage.ts';
import { cadvisorMetrics } from './cadvisor.ts';
import { diskUsage } from './disk-usage.ts';
import { readPressure, withPressure } from './pressure.ts';
import { parseMeminfo, parseNetDev } from './proc.ts';
import { resourceMetrics } from './prometheus.ts';
import type { Summary } from './summary.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'stats-test-'));
});
afterEach(async () => {
  await rm(folder, { recursive: true });
});

async function files(contents: Record<string, string>): Promise<void> {
  for (const [path, text] of Object.entries(contents)) {
    await mkdir(join(folder, path, '..'), { recursive: true });
    await writeFile(join(folder, path), text);
  }
}

describe('readCgroupUsage', () => {
  const expected = {
    cpuNs: 5_000,
    memoryBytes: 100,
    workingSetBytes: 70,
    rssBytes: 60,
    swapBytes: 0,
    pageFaults: 9,
    majorPageFaults: 1,
    processes: 3,
    cacheBytes: 8,
    cpuPeriods: 20,
    throttledPeriods: 5,
    throttledNs: 7_000,
    disks: [{ device: '8:0', readBytes: 4096, writtenBytes: 512, reads: 2, writes: 1 }],
  };

  it('reads the cgroup v1 files, and returns undefined for a missing cgroup', async () => {
    await files({
      'cpuacct/p/cpuacct.usage': '5000\n',
      'memory/p/memory.usage_in_bytes': '100\n',
      'memory/p/memory.stat':
        'cache 1\ntotal_cache 8\ntotal_rss 60\ntotal_swap 0\ntotal_inactive_file 30\ntotal_pgfault 9\ntotal_pgmajfault 1\n',
      'pids/p/pids.current': '3\n',
      'cpu/p/cpu.stat': 'nr_periods 20\nnr_throttled 5\nthrottled_time 7000\n',
      'blkio/p/blkio.throttle.io_service_bytes': '8:0 Read 4096\n8:0 Write 512\n8:0 Total 4608\nTotal 4608\n',
      'blkio/p/blkio.throttle.io_serviced': '8:0 Read 2\n8:0 Write 1\n8:0 Total 3\nTotal 3\n',
    });
    expect(await readCgroupUsage(folder, false, 'p')).toEqual(expected);
    expect(await readCgroupUsage(folder, false, 'gone')).toBeUndefined();
  });

  it('reads the cgroup v2 files', async () => {
    await files({
      'p/cpu.stat': 'usage_usec 5\nuser_usec 3\nnr_periods 20\nnr_throttled 5\nthrottled_usec 7\n',
      'p/memory.current': '100\n',
      'p/memory.stat': 'anon 60\nfile 8\ninactive_file 30\npgfault 9\npgmajfault 1\n',
      'p/pids.current': '3\n',
      'p/io.stat': '8:0 rbytes=4096 wbytes=512 rios=2 wios=1 dbytes=0 dios=0\n',
    });
    expect(await readCgroupUsage(folder, true, 'p')).toEqual(expected);
  });
});

it('reports the available PSI of a cgroup in the summary and as metrics', async () => {
  await files({
    'cpu.pressure': 'some avg10=1.50 avg60=0.25 avg300=0.00 total=2500000\n',
    'io.pressure':
      'some avg10=0.00 avg60=0.00 avg300=0.00 total=9\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=500000\n',
  });
  const time = '2026-01-01T00:00:00Z';
  const memory = { time, usageBytes: 0, workingSetBytes: 0, rssBytes: 0 };
  const plain: Summary['node'] = { nodeName: 'n', startTime: time, cpu: { time, usageCoreNanoSeconds: 0 }, memory };
  const node = withPressure(plain, await readPressure(folder), time);
  expect(node.cpu.psi?.some).toEqual({ avg10: 1.5, avg60: 0.25, avg300: 0, total: 2_500_000 });
  expect(node.memory).toEqual(memory);
  const text = cadvisorMetrics({ node, pods: [] }, [], { cpus: 1, memoryBytes: 1, deviceName: String });
  expect(text).toMatch(/^container_pressure_cpu_waiting_seconds_total\{.*id="\/".*\} 2.5$/m);
  expect(text).toMatch(/^container_pressure_io_stalled_seconds_total\{.*\} 0.5$/m);
  expect(text).not.toContain('container_pressure_memory');
});

it('diskUsage counts a file with several hard links once', async () => {
  await files({ 'v/a': 'x'.repeat(10_000), 'v/sub/b': 'y' });
  const before = await diskUsage(join(folder, 'v'));
  await link(join(folder, 'v/a'), join(folder, 'v/sub/a'));
  const after = await diskUsage(join(folder, 'v'));
  expect(after).toEqual(before);
  expect(after.inodes).toBe(4);
  expect(after.bytes).toBeGreaterThanOrEqual(10_000);
  expect(await diskUsage(join(folder, 'nothing'))).toEqual({ bytes: 0, inodes: 0 });
});

it('parseMeminfo excludes inactive file pages from the working set', () => {
  const text = 'MemTotal: 100 kB\nMemFree: 40 kB\nMemAvailable: 55 kB\nInactive(file): 10 kB\nAnonPages: 20 kB\n';
  expect(parseMeminfo(text)).toEqual({
    totalBytes: 102_400,
    usageBytes: 61_440,
    workingSetBytes: 51_200,
    availableBytes: 56_320,
    rssBytes: 20_480,
  });
});

it('parseNetDev leaves out the loopback', () => {
  const text =
    'Inter-| Receive | Transmit\n face |bytes packets\n    lo: 9 9 0 0 0 0 0 0 9 9 0 0 0 0 0 0\n  eth0: 100 2 1 5 0 0 0 0 200 3 4 6 0 0 0 0\n';
  expect(parseNetDev(text)).toEqual([
    {
      name: 'eth0',
      ...{ rxBytes: 100, rxPackets: 2, rxErrors: 1, rxDropped: 5 },
      ...{ txBytes: 200, txPackets: 3, txErrors: 4, txDropped: 6 },
    },
  ]);
});

describe('metrics', () => {
  const time = '2026-01-01T00:00:00Z';
  const cpu = { time, usageCoreNanoSeconds: 2_500_000_000 };
  const memory = { time, usageBytes: 30, workingSetBytes: 20, rssBytes: 10 };
  const summary: Summary = {
    node: { nodeName: 'n', startTime: time, cpu, memory },
    pods: [
      {
        podRef: { name: 'p', namespace: 'ns', uid: 'u' },
        startTime: time,
        cpu,
        memory,
        containers: [{ name: 'a"b', startTime: time, cpu, memory }],
      },
    ],
  };

  it("resourceMetrics renders CPU and memory usage under kubelet's metric names", () => {
    const lines = resourceMetrics(summary).split('\n');
    expect(lines).toContain('container_cpu_usage_seconds_total{container="a\\"b",namespace="ns",pod="p"} 2.5');
    expect(lines).toContain('node_memory_working_set_bytes 20');
    expect(lines).toContain('pod_cpu_usage_seconds_total{namespace="ns",pod="p"} 2.5');
    expect(lines.filter((line) => line.startsWith('# TYPE')).length).toBe(8);
  });

  it("cadvisorMetrics uses cAdvisor's metric names and labels", () => {
    const usage = {
      ...{ cpuNs: 5e9, memoryBytes: 100, workingSetBytes: 70, rssBytes: 60, swapBytes: 0, cacheBytes: 8 },
      ...{ pageFaults: 0, majorPageFaults: 0, processes: 3, cpuPeriods: 20, throttledPeriods: 5, throttledNs: 7e9 },
      disks: [{ device: '8:0', readBytes: 4096, writtenBytes: 512, reads: 2, writes: 1 }],
    };
    const container = { namespace: 'ns', pod: 'p', container: 'a"b', image: 'i', id: 'c1', cgroup: '/pods/u/c1' };
    const machine = { cpus: 2, memoryBytes: 1024, deviceName: () => '/dev/sda' };
    const lines = cadvisorMetrics(summary, [{ ...container, startedAtMs: 0, usage }], machine).split('\n');
    const labels = 'container="a\\"b",id="/pods/u/c1",image="i",name="c1",namespace="ns",pod="p"';
    expect(lines).toContain(`container_memory_working_set_bytes{${labels}} 70`);
    expect(lines).toContain(`container_cpu_cfs_throttled_periods_total{${labels}} 5`);
    expect(lines).toContain(`container_fs_reads_bytes_total{${labels},device="/dev/sda"} 4096`);
    expect(lines).toContain(
      'container_cpu_usage_seconds_total{container="",id="/",image="",name="",namespace="",pod="",cpu="total"} 2.5',
    );
  });
});
