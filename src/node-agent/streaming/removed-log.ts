/**
 * Reads the remaining logs of a container whose pod was removed: every attempt, including compressed files, oldest
 * first.
 */
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { logsInOrder } from '../../log-agent/index.ts';
import { LogFormatter } from './log-line.ts';
import type { LogOptions } from './log-options.ts';

const lineFeed = 0x0a;

/**
 * Yields the formatted output of the log files in `folder`, limited by `options`. @throws ENOENT if a file or the
 * directory has been deleted meanwhile
 */
export async function* readRemovedLog(
  folder: string,
  options: LogOptions,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const names = logsInOrder(await readdir(folder));
  const formatter = new LogFormatter(options);
  async function* printed(): AsyncGenerator<Buffer> {
    for (const name of names) {
      const file = createReadStream(join(folder, name), { signal });
      // `pipeline` passes an error of the file on to the decompressor, where this loop receives it.
      const blocks = name.endsWith('.gz') ? pipeline(file, createGunzip(), () => undefined) : file;
      for await (const block of blocks as AsyncIterable<Buffer>) yield formatter.push(block);
      formatter.startFile();
    }
  }
  let left = options.limitBytes ?? Number.POSITIVE_INFINITY;
  for await (const part of options.tailLines === undefined ? printed() : lastLines(printed(), options.tailLines)) {
    if (part.length === 0) continue;
    yield part.subarray(0, left);
    left -= part.length;
    if (left <= 0) return;
  }
}

/** Yields the last `count` lines, and buffers only the chunks needed for them. */
async function* lastLines(parts: AsyncIterable<Buffer>, count: number): AsyncGenerator<Buffer> {
  if (count === 0) return;
  const kept: { part: Buffer; lines: number }[] = [];
  let lines = 0;
  for await (const part of parts) {
    const own = feedsIn(part);
    kept.push({ part, lines: own });
    lines += own;
    // Keep the chunk with the line feed before the first wanted line, because that line may start in it.
    while (kept[0] && lines - kept[0].lines > count) lines -= kept.shift()!.lines;
  }
  for (const { part } of kept) {
    let start = 0;
    while (lines > count && start < part.length) {
      start = part.indexOf(lineFeed, start) + 1 || part.length;
      lines--;
    }
    yield part.subarray(start);
  }
}

function feedsIn(part: Buffer): number {
  let count = 0;
  for (let at = part.indexOf(lineFeed); at >= 0; at = part.indexOf(lineFeed, at + 1)) count++;
  return count;
}
