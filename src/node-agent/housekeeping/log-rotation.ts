/**
 * Rotates container logs as kubelet does. When `0.log` is too large, it is renamed to `0.log.TIME` and the runtime
 * opens a new `0.log`. Older files are compressed to `0.log.TIME.gz`, and the number of files is limited. A file that
 * alone exceeds the total limit is deleted instead of compressed. Files that log pipelines have not sent yet are
 * neither compressed nor removed ({@link KeptLogs}).
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { link, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { renameDurably, syncPath } from '../../lib/fs/durable-file.ts';

export interface RotationLimits {
  readonly maxBytes: number;
  /** The maximum number of log files per container, including the file that is being written. */
  readonly maxFiles: number;
}

/** Reports whether log pipelines still need a rotated file. */
export interface KeptLogs {
  isSent(path: string): Promise<boolean>;
  /** If false, the log shipper keeps the file and removes it later. */
  mayDelete(path: string): Promise<boolean>;
}

export const DEFAULT_ROTATION: RotationLimits = { maxBytes: 10 * 1024 * 1024, maxFiles: 5 };

/**
 * Resolves with the size of the rotated file, or 0 if the log is missing or below the limit. `reopen` makes the runtime
 * open a new file.
 * @throws Error if the rotation fails; the runtime then keeps logging
 */
export async function rotateLog(
  path: string,
  limits: RotationLimits,
  nowMs: number,
  reopen: () => Promise<void>,
  kept?: KeptLogs,
): Promise<number> {
  const stats = await stat(path).catch(() => undefined);
  if (!stats) {
    // If the log is missing but rotated files exist, an agent was killed after renaming it. The runtime still writes to
    // the renamed file, so it must reopen the log.
    if ((await rotatedFiles(path)).length > 0) await reopen();
    return 0;
  }
  if (stats.size < limits.maxBytes) return 0;
  const rotated = `${path}.${timeSuffix(nowMs)}`;
  await cleanUp(path, limits, kept);
  await renameDurably(path, rotated);
  try {
    await reopen();
  } catch (error) {
    // Restore the name, because the runtime may still write to this file. If the runtime created a new log before it
    // failed, the link fails and the new log stays.
    const isBack = await link(rotated, path).then(
      () => true,
      () => false,
    );
    if (isBack) await rm(rotated);
    throw error;
  }
  return stats.size;
}

/**
 * Compresses rotated files, and removes the oldest to leave space for two more: the next rotated file and the new log.
 * Files that `kept` still needs are left alone.
 */
async function cleanUp(path: string, { maxFiles, maxBytes }: RotationLimits, kept?: KeptLogs): Promise<void> {
  const keep = maxFiles - 2;
  const folder = dirname(path);
  const names = await rotatedFiles(path);
  // Removes temporary files left by an agent that exited during compression.
  for (const name of names.filter((one) => one.endsWith('.tmp'))) await rm(join(folder, name), { force: true });
  const rotated = names.filter((name) => !name.endsWith('.tmp')).sort();
  const excess = rotated.slice(0, Math.max(0, rotated.length - keep));
  for (const name of excess) {
    const file = join(folder, name);
    if ((await kept?.mayDelete(file)) ?? true) await rm(file, { force: true });
  }
  for (const name of rotated.slice(excess.length)) {
    if (name.endsWith('.gz')) continue;
    const file = join(folder, name);
    if (kept && !(await kept.isSent(file))) continue;
    if ((await stat(file)).size <= maxBytes * maxFiles) {
      await pipeline(createReadStream(file), createGzip(), createWriteStream(`${file}.gz.tmp`));
      await syncPath(`${file}.gz.tmp`);
      await renameDurably(`${file}.gz.tmp`, `${file}.gz`);
    }
    await rm(file, { force: true });
  }
}

/** Returns the names of all rotated files, including compressed and temporary ones. */
async function rotatedFiles(path: string): Promise<string[]> {
  const prefix = `${basename(path)}.`;
  return (await readdir(dirname(path)).catch(() => [])).filter((name) => name.startsWith(prefix));
}

function timeSuffix(nowMs: number): string {
  const [date, time] = new Date(nowMs).toISOString().split('T') as [string, string];
  return `${date.replaceAll('-', '')}-${time.slice(0, 12).replaceAll(/[:.]/g, '')}`;
}
