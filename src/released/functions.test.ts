import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { nameWarnings } from '../api/kinds/job/strategy.ts';
import { hasMovingTag } from '../api/kinds/pod/defaults.ts';
import { encodeQuery } from '../backup/s3/sign.ts';
import { collectInSteps } from '../lib/buffer-garbage.ts';
import { cleanFileMappings } from '../lib/file-pages.ts';
import { growthOption } from '../lib/heap-growth.ts';
import { giveWay } from '../lib/priority.ts';
import { normalizeReference } from '../node-agent/images/reference.ts';
import { cadvisorMetrics, probeMetrics, processMetrics } from '../node-agent/stats/prometheus.ts';
import type { Summary } from '../node-agent/stats/summary.ts';
import { prepareHostPath } from '../node-agent/volumes/host-path.ts';
import { encodeJob, jobBytes, type LogJob } from '../raft/log-job.ts';
import { LogJournal } from '../raft/log-journal.ts';
import { addJob, encodeEpoch, epochKey, recoverJournal } from '../raft/log-writer.ts';
import { programVersion } from '../server/program-version.ts';

const directory = mkdtempSync(join(tmpdir(), 'trimast-released-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('functions that moved work at their released paths', () => {
  expect(programVersion()).toMatch(/^\d+\.\d+\.\d+/);
  expect(normalizeReference('busybox')).toBe('docker.io/library/busybox:latest');
  expect(['nginx', 'nginx:1'].map(hasMovingTag)).toEqual([true, false]);
  expect(nameWarnings('a.b')).toHaveLength(1);
  expect(encodeQuery({ b: '1 2', a: '' })).toBe('a=&b=1%202');
});

test('prepareHostPath creates a directory, and refuses a path of another type', async () => {
  const path = join(directory, 'data');
  expect(await prepareHostPath({ path, type: 'DirectoryOrCreate' })).toBe(path);
  expect(statSync(path).isDirectory()).toBe(true);
  await expect(prepareHostPath({ path, type: 'File' })).rejects.toThrow('is not a File');
});

test('the tuning modules compute their results, and their no-ops can be called', async () => {
  const mapping = (range: string, anonymous: number) =>
    `${range} r-xp 00000000 08:01 7 /usr/bin/node\nRss: 900 kB\nAnonymous: ${anonymous} kB`;
  expect(cleanFileMappings(`${mapping('10-20', 0)}\n${mapping('30-40', 4)}`)).toEqual([{ start: 16n, end: 32n }]);
  expect(growthOption('--heap-growing-percent=40', 2 ** 30)).toBe('--heap-growing-percent=100');
  giveWay()();
  await collectInSteps();
});

test('the metrics of a node are rendered from its facts and its summary', () => {
  const probes = [[{ result: 'failed' }, 2] as const];
  const numbers = { cpuSeconds: 1, residentBytes: 2, heapBytes: 3, startTimeSeconds: 4, runningPods: 5 };
  const facts = { ...numbers, containers: new Map([['running', 6]]), probes };
  expect(processMetrics(facts)).toContain('kubelet_running_containers{container_state="running"} 6');
  expect(probeMetrics(facts)).toBe(probeMetrics(probes));
  expect(probeMetrics(facts)).toContain('prober_probe_total{result="failed"} 2');
  const node = { cpu: { usageCoreNanoSeconds: 2e9 }, memory: { usageBytes: 3, workingSetBytes: 2, rssBytes: 1 } };
  expect(cadvisorMetrics({ node, pods: [] } as unknown as Summary)).toContain('id="/",cpu="total"} 2');
});

test("recoverJournal and addJob put all of a job's changes into the caller's batch", () => {
  const [key, value] = [Buffer.from('k'), Buffer.from('v')];
  const job: LogJob = {
    sync: true,
    operations: [
      { type: 'put', key, value },
      { type: 'delete', key },
    ],
  };
  const encoded = Buffer.alloc(jobBytes(job));
  encodeJob(encoded, job);
  const path = join(directory, 'journal');
  const journal = new LogJournal(path, 4);
  journal.append(encoded);
  journal.close();

  const changes: { key: Buffer; value?: Buffer }[] = [];
  const batch = {
    _put: (key: Buffer, value: Buffer) => changes.push({ key, value }),
    _del: (key: Buffer) => changes.push({ key }),
  };
  addJob(batch, encoded);
  expect(changes.splice(0)).toEqual([{ key, value }, { key }]);
  expect(recoverJournal(path, 4, batch)).toEqual({ epoch: 5, jobs: 1 });
  expect(changes).toEqual([{ key, value }, { key }, { key: epochKey, value: encodeEpoch(5) }]);
  expect(recoverJournal(path, 4)).toEqual({ epoch: 5, changes });
});
