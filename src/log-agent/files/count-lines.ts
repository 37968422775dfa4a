/** Counts a file's unsent lines and their time range, for the record that reports a gap. */
import { open } from 'node:fs/promises';
import { forEachLine, TimeReader, wholeLines } from '../events/cri-lines.ts';
import { blockBytes } from './container-log.ts';
import type { FilePosition } from './positions.ts';

export interface UnsentLines {
  readonly lines: number;
  readonly firstNs: bigint;
  readonly lastNs: bigint;
}

/**
 * Counts the lines after the `sent` position. A line that the runtime has split counts once, and lines before `sinceNs`
 * are not counted.
 */
export async function countUnsent(path: string, sent: FilePosition, sinceNs: bigint): Promise<UnsentLines> {
  const file = await open(path, 'r');
  const block = Buffer.allocUnsafe(blockBytes);
  const times = new TimeReader();
  let lines = 0;
  let firstNs = 0n;
  let lastNs = 0n;
  try {
    for (let at = Math.min(sent.stdout, sent.stderr); ; ) {
      const { bytesRead } = await file.read(block, 0, block.length, at);
      if (bytesRead === 0) break;
      const whole = wholeLines(block.subarray(0, bytesRead)) || bytesRead;
      forEachLine(block.subarray(0, whole), at, times, ({ stream, offset, partial, timeNs }) => {
        const isSent = offset < (stream === 'stderr' ? sent.stderr : sent.stdout);
        if (isSent || partial || timeNs < sinceNs) return;
        if (lines++ === 0) firstNs = timeNs;
        lastNs = timeNs;
      });
      at += whole;
    }
  } finally {
    await file.close();
  }
  return { lines, firstNs, lastNs };
}

/** RFC 3339 with nanoseconds. */
export function timeText(ns: bigint): string {
  const seconds = new Date(Number(ns / 1_000_000n)).toISOString().slice(0, 19);
  return `${seconds}.${String(ns % 1_000_000_000n).padStart(9, '0')}Z`;
}
