/** A readable image blob, for example from containerd's store or from a download in progress. */

/** Matches `sha256:` and 64 hexadecimal digits. Blobs with other digests are not shared. */
export const digestPattern = /^sha256:[0-9a-f]{64}$/;

/** The size of the chunks in which a blob's file is read. */
export const pieceBytes = 512 * 1024;

export interface Blob {
  readonly sizeBytes: number;
  /**
   * Reads the range from `start` to `end` (exclusive). If `memory` is given it may be reused, so each chunk is valid
   * only until the next is requested.
   *
   * @throws Error if the rest cannot be read
   */
  read(start: number, end: number, memory?: Buffer): AsyncIterable<Buffer>;
  /** Releases the blob after the last read. */
  close(): void;
}
