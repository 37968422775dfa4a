/**
 * Checks that every module that a release had below `src/`, outside tests and test helpers, is still there, and still
 * exports each of its functions, classes, constants and types. A module that moves leaves a forwarding module behind.
 * `check-released-signatures.ts` compares their types.
 *
 * Usage: node tools/check-released-exports.ts COMMIT
 */
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

/** Source text by path. It includes `package.json`. */
export type Modules = ReadonlyMap<string, string>;

const root = resolve(import.meta.dirname, '..');
const declaration = /^export (?:declare )?(?:async )?(?:function\*?|(?:abstract )?class|const|let|\* as) (\w+)/gm;
const list = /^export (?:const )?\{([^}]*)\}/gm;
const wildcard = /^export \* from '(\.[^']+)'/gm;
const typeDeclaration = /^export (?:declare )?(?:interface|type|enum) (\w+)/gm;
const anyList = /^export (?:type )?\{([^}]*)\}/gm;
const anyWildcard = /^export (?:type )?\* from '(\.[^']+)'/gm;

/** Returns the module's runtime exports, without types. */
export function exportsOf(path: string, modules: Modules): string[] {
  const text = modules.get(path) ?? '';
  const captured = (pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1]!);
  const listed = captured(list)
    .flatMap((names) => names.split(','))
    .map((name) => name.trim())
    .filter((name) => name !== '' && !name.startsWith('type '))
    .map((name) => name.split(' ').at(-1)!);
  const forwarded = captured(wildcard).flatMap((target) => exportsOf(join(dirname(path), target), modules));
  return [...new Set([...captured(declaration), ...listed, ...forwarded])];
}

/** Returns the names that a type import may use: the module's types and its runtime exports. */
function namesOf(path: string, modules: Modules): string[] {
  const captured = (pattern: RegExp) => [...(modules.get(path) ?? '').matchAll(pattern)].map((match) => match[1]!);
  const listed = captured(anyList).flatMap((names) => names.match(/\w+(?=\s*(,|$))/g) ?? []);
  const forwarded = captured(anyWildcard).flatMap((target) => namesOf(join(dirname(path), target), modules));
  return [...new Set([...captured(declaration), ...captured(typeDeclaration), ...listed, ...forwarded])];
}

/** Returns the modules that a program may import: neither test helpers nor ambient declarations. */
export function publicPaths(modules: Modules): string[] {
  return [...modules.keys()].filter((path) => !/^package\.json$|\/testing\/|\.d\.ts$/.test(path));
}

/** Returns `path#name` for each export that is gone. */
export function missingExports(released: Modules, current: Modules): string[] {
  return publicPaths(released).flatMap((path) => {
    const kept = new Set(exportsOf(path, current));
    return exportsOf(path, released)
      .filter((name) => !kept.has(name))
      .map((name) => `${path}#${name}`);
  });
}

/** Returns `path#name` for each exported type that is gone. */
export function missingTypes(released: Modules, current: Modules): string[] {
  return publicPaths(released).flatMap((path) => {
    const keptOrValues = new Set([...namesOf(path, current), ...exportsOf(path, released)]);
    return namesOf(path, released)
      .filter((name) => !keptOrValues.has(name))
      .map((name) => `${path}#${name}`);
  });
}

/** Returns the modules that are gone, also those that had only types, and the entry points that package.json lost. */
export function missingPaths(released: Modules, current: Modules): string[] {
  // Without `exports`, every file of a package can be imported.
  const entryPoints = (modules: Modules) =>
    Object.keys(JSON.parse(modules.get('package.json') ?? '{}').exports ?? { './*': './*' });
  const kept = entryPoints(current);
  return [
    ...publicPaths(released).filter((path) => !current.has(path)),
    ...entryPoints(released)
      .filter((name) => !kept.includes(name))
      .map((name) => join('trimast', name)),
  ];
}

export function readModules(directory: string): Modules {
  const paths = globSync(['package.json', 'src/**/*.{ts,mts,mjs}'], { cwd: directory });
  const sources = paths.filter((path) => !path.endsWith('.test.ts'));
  return new Map(sources.map((path) => [path, readFileSync(join(directory, path), 'utf8')]));
}

export function readRelease(commit: string): Modules {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-release-'));
  try {
    const archive = join(directory, 'src.tar');
    const paths = ['package.json', 'src', ':!*.test.ts', ':!src/*.json', ':!*/testdata/*'];
    execFileSync('git', ['archive', '-o', archive, commit, ...paths], { cwd: root });
    execFileSync('tar', ['-xf', archive, '-C', directory]);
    return readModules(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const commit = process.argv[2]!;
  const [released, current] = [readRelease(commit), readModules(root)];
  const problems = [
    ...missingPaths(released, current).map(
      (path) => `${path} was an import path of release ${commit}, but is now missing: leave a forwarding module there`,
    ),
    ...[...missingExports(released, current), ...missingTypes(released, current)].map(
      (name) => `${name} was exported by release ${commit}, but is now missing: export it again from that path`,
    ),
  ];
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length === 0 ? 0 : 1;
}
