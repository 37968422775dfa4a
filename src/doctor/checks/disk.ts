/** Checks free space, and the latency of small synced appends like those of the Raft log. */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, rm, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { findingsOf, label } from '../findings.ts';
import type { DiskFacts, Finding, HostReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('disk');
const maxSyncs = 20;
const budgetMs = 1_000;
const appendBytes = 4_096;
/** The limits for the median fsync time. Only masters wait for a sync on every write. */
const slowSyncMs = { master: 10, node: 100 } as const;
const mebibyte = 2 ** 20;
const minFreeBytes = { warning: 1_024 * mebibyte, failure: 128 * mebibyte } as const;

/** If the directory does not exist yet, measures its nearest existing parent. Leaves no file behind. */
export async function measureDisk(directory: string): Promise<DiskFacts> {
  if (!existsSync(directory)) return measureDisk(dirname(directory));
  const path = join(directory, `.doctor-${randomUUID()}`);
  const file = await open(path, 'wx', 0o600);
  const timesMs: number[] = [];
  try {
    await rm(path);
    const deadlineMs = performance.now() + budgetMs;
    do {
      await file.write(randomBytes(appendBytes));
      const startedMs = performance.now();
      await file.datasync();
      timesMs.push(performance.now() - startedMs);
    } while (timesMs.length < maxSyncs && performance.now() < deadlineMs);
  } finally {
    await file.close();
  }
  timesMs.sort((a, b) => a - b);
  const { bavail, bsize } = await statfs(directory);
  return {
    directory,
    medianSyncMs: timesMs[timesMs.length >> 1]!,
    slowestSyncMs: timesMs.at(-1)!,
    freeBytes: bavail * bsize,
  };
}

export function checkDisks(reports: readonly HostReport[]): Finding[] {
  const findings: Finding[] = [];
  for (const report of reports) {
    if (!report.disk) continue;
    const { directory, medianSyncMs, slowestSyncMs, freeBytes } = report.disk;
    if (medianSyncMs > slowSyncMs[report.role])
      findings.push(
        warning(
          `${label(report)}: fsync takes ${medianSyncMs.toFixed(0)} ms in ${directory} (slowest ${slowestSyncMs.toFixed(0)} ms)`,
          'The cluster works, but more slowly. Move the data to an SSD or a volume with more IOPS, away from other heavy writers',
        ),
      );
    if (freeBytes < minFreeBytes.warning)
      findings.push(
        (freeBytes < minFreeBytes.failure ? failure : warning)(
          `${label(report)}: only ${Math.floor(freeBytes / mebibyte)} MiB are free in ${directory}`,
          'Enlarge the disk, or delete files outside this directory',
        ),
      );
  }
  const medians = reports.flatMap(({ disk }) => disk?.medianSyncMs ?? []);
  if (findings.length > 0 || medians.length === 0) return findings;
  return [ok(`fsync takes ${Math.max(...medians).toFixed(1)} ms on the slowest disk (median)`)];
}
