/**
 * Keeps the logs of containers within bounds, as kubelet does: `0.log` that has grown too large becomes `0.log.TIME` and the runtime goes on in a new
 * `0.log`; older ones are compressed to `0.log.TIME.gz`, and of all together only so many are kept. One that alone is larger than all of them may be is not
 * worth the time that its compression takes, and goes. What pipelines have not sent yet is neither compressed nor removed ({@link KeptLogs}).
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { link, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { renameDurably, syncPath } from '../../lib/fs/durable-file.ts';

export interface RotationLimits {
  readonly maxBytes: number;
  /** The one that is written included. */
  readonly maxFiles: number;
}

/** Who may still need a file. */
export interface KeptLogs {
  isSent(path: string): Promise<boolean>;
  /** False: whoever keeps the file removes it. */
  mayDelete(path: string): Promise<boolean>;
}

export const DEFAULT_ROTATION: RotationLimits = { maxBytes: 10 * 1024 * 1024, maxFiles: 5 };

/**
 * Resolves with the size of what was rotated; 0 while the log is small. `reopen`: has the runtime go on in a new file.
 * @throws Error; the log then goes on as before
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
    // An agent that was killed has renamed it, and the runtime still writes there.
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
    // If the runtime still writes to that file, it must keep its name. It may have made a new one before it failed to say so: that stays.
    const isBack = await link(rotated, path).then(
      () => true,
      () => false,
    );
    if (isBack) await rm(rotated);
    throw error;
  }
  return stats.size;
}

/** Compresses those that nobody writes any more, and removes as many as make room for two. */
async function cleanUp(path: string, { maxFiles, maxBytes }: RotationLimits, kept?: KeptLogs): Promise<void> {
  const keep = maxFiles - 2;
  const folder = dirname(path);
  const names = await rotatedFiles(path);
  // An unfinished compression of an agent that ended.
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

/** Names of all that were rotated, compressed ones and unfinished ones included. */
async function rotatedFiles(path: string): Promise<string[]> {
  const prefix = `${basename(path)}.`;
  return (await readdir(dirname(path)).catch(() => [])).filter((name) => name.startsWith(prefix));
}

function timeSuffix(nowMs: number): string {
  const [date, time] = new Date(nowMs).toISOString().split('T') as [string, string];
  return `${date.replaceAll('-', '')}-${time.slice(0, 12).replaceAll(/[:.]/g, '')}`;
}
