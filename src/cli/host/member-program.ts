/**
 * The members' programs as a few files of plain JavaScript. Without types to strip, hundreds of modules to find and comments to keep in memory a member
 * starts in half the processor time and stays smaller. Threads that they start run from the sources.
 *
 * Made when it is first needed and whenever a file that went into it has changed, in about a second. Each version has a folder of its own, named by its
 * content: members that run keep theirs, because they load parts of it later. A package brings its own (tools/package).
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
/** What others may be about to start from, though nothing runs from it yet. */
const youngMs = 10 * 60_000;
/** Optional, and never there; or loaded for nothing that we use. */
export const leftOut = /^(bufferutil|utf-8-validate|@grpc\/proto-loader)$/;

interface Known {
  readonly script: string;
  /** With what tells whether it has changed. */
  readonly sources: Readonly<Record<string, string>>;
}

/** The script to start a member with: `SCRIPT KIND --config FILE`. @throws Error when there is no bundler, or it fails */
export async function memberProgram(cache = cacheDir): Promise<string> {
  if (isPackage) return entry;
  const indexFile = join(cache, 'program.json');
  const known = read(indexFile);
  if (known && isCurrent(known)) return known.script;
  // Every start would make it anew.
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

/** The folder, or where it would be made. */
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
    // Not made yet, or half of it is there: it is made anew.
    return undefined;
  }
}

/** Checkouts may share their node_modules: a program that was made from another one is not ours. */
function isCurrent({ script, sources }: Known): boolean {
  return (
    entry in sources &&
    stateOf(script) !== '' &&
    Object.entries(sources).every(([file, state]) => stateOf(file) === state)
  );
}

/** Empty: there is no such file. */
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
    // The bundler's own modules are no files: their names begin with a zero.
    for (const id of file.moduleIds) if (!id.startsWith('\0')) sources[id] = stateOf(id);
  }
  return { files, sources };
}

/** Modules go on finding the files that lie beside them. */
export function placesInSources(code: string, id: string): string | undefined {
  if (!code.includes('import.meta.') || id.includes('node_modules')) return undefined;
  return code
    .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href))
    .replaceAll('import.meta.filename', JSON.stringify(id))
    .replaceAll('import.meta.dirname', JSON.stringify(dirname(id)));
}

/** One character beyond ASCII makes a source text take two bytes of memory for each of its characters. */
export function narrow(code: string): string {
  return code.replace(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** All of it or nothing; what is there under this name has the same content. */
function writeFolder(folder: string, files: ReadonlyMap<string, string>): void {
  if (stateOf(folder) !== '') return;
  const building = mkdtempSync(join(dirname(folder), `building-${prefix}`));
  try {
    for (const [name, code] of files) writeFileSync(join(building, name), code);
    // A master reads it as its own user.
    for (const name of files.keys()) chmodSync(join(building, name), 0o644);
    chmodSync(building, 0o755);
    for (const name of [...files.keys(), '.']) syncPathSync(join(building, name));
    renameDurablySync(building, folder);
  } catch (error) {
    rmSync(building, { recursive: true, force: true });
    // Another command was quicker.
    if (stateOf(folder) === '') throw error;
  }
}

/** Earlier versions from which nothing runs, and what a killed build has left. */
function removeUnused(cache: string, current: string): void {
  for (const name of readdirSync(cache)) {
    const folder = join(cache, name);
    if (folder === current || !/^(building-)?program-/.test(name)) continue;
    const isYoung = Date.now() - (statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0) < youngMs;
    if (isYoung || findProcesses((args) => args.some((arg) => arg.startsWith(`${folder}/`))).length > 0) continue;
    rmSync(folder, { recursive: true, force: true });
  }
}
