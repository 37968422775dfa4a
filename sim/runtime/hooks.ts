/**
 * Loads production modules with their I/O replaced: simulated disks stand in for RocksDB and snapshot files. For a
 * mutant, the hooks also patch the production source. Import this module before anything from `src`.
 */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';

/** A replacement in one source file. `find` must occur exactly once. */
export interface Patch {
  /** The path relative to `src`. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A simulator module that product code imports in place of a real module. */
export interface StandIn {
  /** The importing files that get the stand-in, as a path prefix relative to `src`. */
  readonly importer: string;
  /** A path below `src`, or a `node:` module. */
  readonly module: string;
  readonly url: string;
}

const logDirectory = new URL('../disk/log-directory.ts', import.meta.url).href;
const logWriter = new URL('../disk/log-writer.ts', import.meta.url).href;
const files = new URL('../disk/files.ts', import.meta.url).href;
const sources = new URL('../../src/', import.meta.url).href;

export const storageStandIns: readonly StandIn[] = [
  { importer: 'raft/', module: 'raft/log-directory.ts', url: logDirectory },
  { importer: 'raft/', module: 'raft/log-writer.ts', url: logWriter },
  ...['raft/', 'store/'].flatMap((importer) => [
    { importer, module: 'node:fs', url: files },
    { importer, module: 'node:fs/promises', url: files },
  ]),
];

export function installHooks(patches: readonly Patch[] = [], standIns = storageStandIns): void {
  const byUrl = Map.groupBy(patches, ({ file }) => new URL(file, sources).href);
  const byModule = Map.groupBy(standIns, ({ module }) => new URL(module, sources).href);
  registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      const candidates = parentURL.startsWith(sources) ? byModule.get(new URL(specifier, parentURL).href) : undefined;
      const standIn = candidates?.find(({ importer }) => parentURL.startsWith(sources + importer));
      return standIn ? { url: standIn.url, shortCircuit: true } : next(specifier, context);
    },
    load(url, context, next) {
      const wanted = byUrl.get(url);
      if (!wanted) return next(url, context);
      return { ...next(url, context), source: applyPatches(wanted, readFileSync(fileURLToPath(url), 'utf8')) };
    },
  });
}

/**
 * Returns the source with the patches applied.
 * @throws Error if a text to replace does not occur exactly once.
 */
export function applyPatches(patches: readonly Patch[], source: string): string {
  let result = source;
  for (const { file, find, replace } of patches) {
    if (result.split(find).length !== 2) throw new Error(`"${find}" is not exactly once in src/${file}`);
    result = result.replace(find, () => replace);
  }
  return result;
}
