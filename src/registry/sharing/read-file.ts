import type { FileHandle } from 'node:fs/promises';
import { pieceBytes } from './blob.ts';

/** Reads up to `end` or the end of the file. For `memory`, see `Blob.read`. */
export async function* readFile(file: FileHandle, start: number, end: number, memory?: Buffer): AsyncGenerator<Buffer> {
  for (let at = start; at < end; ) {
    const piece = memory ?? Buffer.allocUnsafe(Math.min(pieceBytes, end - at));
    const { bytesRead } = await file.read(piece, 0, Math.min(piece.length, end - at), at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield piece.subarray(0, bytesRead);
  }
}
