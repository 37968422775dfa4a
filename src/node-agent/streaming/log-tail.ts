/**
 * Finds where the last N lines of a container log begin. It reads backwards, so the cost depends only on the size of
 * the tail.
 */
import type { FileHandle } from 'node:fs/promises';
import { parseLogLine } from './log-line.ts';

const blockBytes = 64 * 1024;
/** Enough for timestamp, stream and tag. */
const lineHeadBytes = 128;
const lineFeed = 0x0a;

/**
 * Returns the offset of the last `lines` lines within the first `sizeBytes` bytes. Partial CRI lines count as one line
 * together with the line that completes them, or with each other at the end of the log. Bytes after the last line feed
 * are included but not counted.
 */
export async function findTailOffset(file: FileHandle, sizeBytes: number, lines: number): Promise<number> {
  /** The offset of the line feed that ends the line whose start is being searched. */
  let lineEnd = -1;
  let counted = 0;
  let nextHead: Buffer = Buffer.alloc(0);
  for (let blockStart = sizeBytes; blockStart > 0; ) {
    const length = Math.min(blockBytes, blockStart);
    blockStart -= length;
    const bytes = Buffer.alloc(length + nextHead.length);
    const { bytesRead } = await file.read(bytes, 0, length, blockStart);
    // The file was truncated during the read, so all its content is new.
    if (bytesRead < length) return 0;
    nextHead.copy(bytes, length);
    for (let index = length - 1; index >= -1; index--) {
      if (index >= 0) index = bytes.lastIndexOf(lineFeed, index);
      const atFileStart = index < 0 && blockStart === 0;
      if (index < 0 && !atFileStart) break;
      // The last line always counts, even if it is partial, as when a program wrote no final line feed.
      if (lineEnd >= 0 && (counted === 0 || isWhole(bytes.subarray(index + 1, index + 1 + lineHeadBytes)))) {
        counted++;
        if (counted > lines) return lineEnd + 1;
      }
      if (atFileStart) return 0;
      lineEnd = blockStart + index;
    }
    nextHead = bytes.subarray(0, Math.min(lineHeadBytes, length));
  }
  return 0;
}

/** Whether a line is complete, not partial. `head` holds its first bytes, and may extend into the next line. */
function isWhole(head: Buffer): boolean {
  return !parseLogLine(head)?.partial;
}
