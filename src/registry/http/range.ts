/** Parses the `Range` header of a blob request (RFC 9110). Only a single range is supported. Pure. */

export interface ByteRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

/** Returns undefined if the header is absent or may be ignored, and `none` if the range is unsatisfiable. */
export function parseRange(header: string | undefined, sizeBytes: number): ByteRange | 'none' | undefined {
  const match = /^bytes=(\d*)-(\d*)$/.exec(header?.trim() ?? '');
  if (!match || (match[1] === '' && match[2] === '')) return undefined;
  const [, first = '', last = ''] = match;
  if (first === '') {
    const count = Math.min(Number(last), sizeBytes);
    return count === 0 ? 'none' : { start: sizeBytes - count, end: sizeBytes };
  }
  const start = Number(first);
  const end = last === '' ? sizeBytes : Math.min(Number(last) + 1, sizeBytes);
  return start < end ? { start, end } : 'none';
}

/** Returns the start offset from a pushed chunk's `Content-Range`, such as `0-1023`. */
export function chunkStart(header: string | undefined): number | undefined {
  const match = /^(?:bytes[ =])?(\d+)-\d+/.exec(header?.trim() ?? '');
  return match ? Number(match[1]) : undefined;
}
