/**
 * glibc retains freed memory that lies between blocks in use. `malloc_trim` returns whole free pages of all threads to
 * the system. It is called through `node:ffi`, which needs Node.js 26; without that or without glibc, nothing is
 * trimmed.
 */

/** The interval between trims. Each one blocks the calling thread for a few milliseconds. */
const intervalMs = 60_000;

/** Trims now and once a minute, each time after `collect`. Call it in one thread of a long-running process. */
export function keepMallocTrimmed(collect?: () => void): void {
  const trim = loadMallocTrim();
  const tidy = () => {
    collect?.();
    trim?.();
  };
  tidy();
  setInterval(tidy, intervalMs).unref();
}

/** Returns undefined if `malloc_trim` is unavailable. The returned function reports whether it released memory. */
export function loadMallocTrim(): (() => boolean) | undefined {
  try {
    const library = process
      .getBuiltinModule('node:ffi')
      .dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } });
    return () => library.functions.malloc_trim(0n) === 1;
  } catch {
    // Node.js is too old, or the C library lacks this function.
    return undefined;
  }
}
