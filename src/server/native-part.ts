/** Checks that RocksDB's native module exists for this platform and finds the system libraries that it needs. */
import { createRequire } from 'node:module';

/** Returns why RocksDB's native module cannot be loaded on this host, or undefined if it loads. */
export function nativePartProblem(machine?: string, load?: (name: string) => unknown): string | undefined;
/** @deprecated `directory` is ignored, because each platform's build is a package of its own. */
export function nativePartProblem(directory: string | undefined, machine: string | undefined): string | undefined;
export function nativePartProblem(first?: string, second?: string | ((name: string) => unknown)): string | undefined {
  if (typeof second === 'string') return problemOn(second);
  return problemOn(first?.includes('/') ? undefined : first, second);
}

function problemOn(
  machine = `${process.platform}-${process.arch}`,
  load: (name: string) => unknown = loadBuild,
): string | undefined {
  let failure: string | undefined;
  for (const libc of ['-glibc', '-musl', '']) {
    try {
      load(`@harperfast/rocksdb-js-${machine}${libc}`);
      return undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') failure ??= (error as Error).message;
    }
  }
  if (failure === undefined)
    return `masters do not run on ${machine}: no build of RocksDB is installed for it. Builds exist for x64 and arm64, as optional dependencies in npm`;
  return `RocksDB cannot be loaded: ${failure}. Masters need glibc 2.34 or later. On RHEL 9 and its derivatives, install Trimast's archive, because the build from npm needs a newer libstdc++`;
}

function loadBuild(name: string): unknown {
  return createRequire(createRequire(import.meta.url).resolve('@harperfast/rocksdb-js'))(name);
}
