/**
 * The C library keeps what was freed between blocks that are in use. `malloc_trim` gives whole free pages back to the system, of all threads; nothing
 * in JavaScript can ask for it but `node:ffi`, which Node.js has since 26. Without that, or without a glibc, nothing is done.
 */

/** Between two calls. One takes some milliseconds of the thread that makes it. */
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

/** Undefined: there is none here. Otherwise: true when something was given back. */
export function loadMallocTrim(): (() => boolean) | undefined {
  try {
    const library = process
      .getBuiltinModule('node:ffi')
      .dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } });
    return () => library.functions.malloc_trim(0n) === 1;
  } catch {
    // An older Node.js, or a C library without this function: memory stays where it is.
    return undefined;
  }
}
