/**
 * Bundles the members' code into a few plain JavaScript files. With no types to strip, modules to resolve or comments
 * to hold in memory, a member starts with less CPU time and uses less memory. Worker threads still run from the
 * sources.
 * In a checkout, the bundle is built on first use and whenever an input has changed. Each version has its own
 * content-addressed directory. Running members keep theirs, because they load parts of it later. A built package ships
 * its own bundle (tools/package), and an npm installation runs from the sources.
 */
import { createHash } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { makeDirectorySync, renameDurablySync, syncPathSync } from '../../lib/fs/durable-file.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { findProcesses } from './processes.ts';
import { isPackage, repositoryRoot } from './program-paths.ts';

const entry = fileURLToPath(new URL('../member-main.ts', import.meta.url));
const lockfile = join(repositoryRoot, 'package-lock.json');
const cacheDir = join(repositoryRoot, 'node_modules/.cache/trimast');
const prefix = 'program-';
/** A bundle younger than this is kept even if unused, because another command may be about to start from it. */
const youngMs = 10 * 60_000;
/**
 * Modules that stay out of the bundle: optional ones that are never installed, and those that only unused features
 * load.
 */
export const leftOut = /^(bufferutil|utf-8-validate|@grpc\/proto-loader)$/;

interface Known {
  readonly script: string;
  /** The size and modification time of each input file. */
  readonly sources: Readonly<Record<string, string>>;
}

/**
 * Returns the script that starts a member: `SCRIPT KIND --config FILE`. @throws Error when the bundler is missing or
 * fails
 */
export async function memberProgram(cache = cacheDir): Promise<string> {
  if (isPackage) return entry;
  const indexFile = join(cache, 'program.json');
  const known = read(indexFile);
  if (known && isCurrent(known)) return known.script;
  // Without a writable cache, members run from the sources, because every start would have to rebuild the bundle.
  if (!canWrite(cache)) return entry;
  const { files, sources } = await build();
  const hash = createHash('sha256');
  for (const [name, code] of files) hash.update(`${name}\0${code}\0`);
  const folder = join(cache, prefix + hash.digest('hex').slice(0, 16));
  makeDirectorySync(cache, 0o777);
  writeFolder(folder, files);
  const script = join(folder, 'member-main.mjs');
  writeAtomically(indexFile, JSON.stringify({ script, sources } satisfies Known), 0o644);
  removeUnused(cache, folder);
  return script;
}

/** Whether the directory, or its nearest existing ancestor, is writable. */
function canWrite(folder: string): boolean {
  if (!existsSync(folder)) return canWrite(dirname(folder));
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function read(indexFile: string): Known | undefined {
  try {
    return JSON.parse(readFileSync(indexFile, 'utf8'));
  } catch {
    // The index is missing or unreadable, so the bundle is rebuilt.
    return undefined;
  }
}

/** Checkouts may share node_modules, so a bundle built from another checkout does not count as current. */
function isCurrent({ script, sources }: Known): boolean {
  return (
    entry in sources &&
    stateOf(script) !== '' &&
    Object.entries(sources).every(([file, state]) => stateOf(file) === state)
  );
}

/** Returns the file's size and modification time, or an empty string if it does not exist. */
function stateOf(file: string): string {
  const stat = statSync(file, { throwIfNoEntry: false });
  return stat ? `${stat.size} ${stat.mtimeMs}` : '';
}

async function build(): Promise<{ files: Map<string, string>; sources: Record<string, string> }> {
  const { rolldown } = await import('rolldown');
  const bundle = await rolldown({
    input: entry,
    platform: 'node',
    external: leftOut,
    plugins: [{ name: 'own-places', transform: placesInSources }],
    logLevel: 'silent',
  });
  const { output } = await bundle.generate({
    format: 'esm',
    entryFileNames: '[name].mjs',
    chunkFileNames: '[name].mjs',
    comments: false,
  });
  await bundle.close();
  const files = new Map<string, string>();
  const sources: Record<string, string> = { [lockfile]: stateOf(lockfile) };
  for (const file of output) {
    if (file.type !== 'chunk') continue;
    files.set(file.fileName, narrow(file.code));
    // The bundler's virtual modules are not files. Their IDs begin with a NUL character.
    for (const id of file.moduleIds) if (!id.startsWith('\0')) sources[id] = stateOf(id);
  }
  return { files, sources };
}

/** Replaces `import.meta` paths with those of the source file, so that bundled modules still find adjacent files. */
export function placesInSources(code: string, id: string): string | undefined {
  if (!code.includes('import.meta.') || id.includes('node_modules')) return undefined;
  return code
    .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href))
    .replaceAll('import.meta.filename', JSON.stringify(id))
    .replaceAll('import.meta.dirname', JSON.stringify(dirname(id)));
}

/**
 * Escapes non-ASCII characters, because a single one outside Latin-1 makes V8 store the whole source with two bytes per
 * character.
 */
export function narrow(code: string): string {
  return code.replace(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Writes the directory atomically, unless it exists. Its name is a hash, so an existing one has the same content. */
function writeFolder(folder: string, files: ReadonlyMap<string, string>): void {
  if (stateOf(folder) !== '') return;
  const building = mkdtempSync(join(dirname(folder), `building-${prefix}`));
  try {
    for (const [name, code] of files) writeFileSync(join(building, name), code);
    // A master that runs as its own user must be able to read the files.
    for (const name of files.keys()) chmodSync(join(building, name), 0o644);
    chmodSync(building, 0o755);
    for (const name of [...files.keys(), '.']) syncPathSync(join(building, name));
    renameDurablySync(building, folder);
  } catch (error) {
    rmSync(building, { recursive: true, force: true });
    // The error is ignored if another command created the directory first.
    if (stateOf(folder) === '') throw error;
  }
}

/** Removes unused earlier bundles, and the leftovers of killed builds. */
function removeUnused(cache: string, current: string): void {
  for (const name of readdirSync(cache)) {
    const folder = join(cache, name);
    if (folder === current || !/^(building-)?program-/.test(name)) continue;
    const isYoung = Date.now() - (statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0) < youngMs;
    if (isYoung || findProcesses((args) => args.some((arg) => arg.startsWith(`${folder}/`))).length > 0) continue;
    rmSync(folder, { recursive: true, force: true });
  }
}
