/**
 * Checks that every function, class and constant that a release exported below `src/`, outside tests and test helpers,
 * is still exported from the same path. A module that moves leaves a forwarding module behind.
 * `tools/withdrawn-exports.json` lists the exceptions.
 */
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

/** Source text by path. */
export type Modules = ReadonlyMap<string, string>;

const root = resolve(import.meta.dirname, '..');
const declaration = /^export (?:async )?(?:function\*?|(?:abstract )?class|const|let) (\w+)/gm;
const list = /^export (?:const )?\{([^}]*)\}/gm;
const wildcard = /^export \* from '(\.[^']+)'/gm;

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
  return [...captured(declaration), ...listed, ...forwarded];
}

/** Returns `path#name` for each export that is gone. */
export function missingExports(released: Modules, current: Modules): string[] {
  return [...released.keys()].flatMap((path) => {
    const kept = new Set(exportsOf(path, current));
    return exportsOf(path, released)
      .filter((name) => !kept.has(name))
      .map((name) => `${path}#${name}`);
  });
}

function readModules(directory: string): Modules {
  const paths = globSync('src/**/*.ts', { cwd: directory }).filter((path) => !/\.test\.ts$|\/testing\//.test(path));
  return new Map(paths.map((path) => [path, readFileSync(join(directory, path), 'utf8')]));
}

function readRelease(commit: string): Modules {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-release-'));
  try {
    const archive = join(directory, 'src.tar');
    execFileSync('git', ['archive', '-o', archive, commit, 'src/*.ts'], { cwd: root });
    execFileSync('tar', ['-xf', archive, '-C', directory]);
    return readModules(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const withdrawn: Record<string, string> = JSON.parse(
    readFileSync(join(import.meta.dirname, 'withdrawn-exports.json'), 'utf8'),
  );
  const commit = process.argv[2]!;
  const missing = missingExports(readRelease(commit), readModules(root)).filter((name) => !(name in withdrawn));
  for (const name of missing)
    console.error(`${name} was exported by release ${commit}, but is now missing: export it again from that path`);
  process.exitCode = missing.length === 0 ? 0 : 1;
}
