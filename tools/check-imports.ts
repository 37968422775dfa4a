/**
 * Checks that imports follow the layering in `tools/import-rules.json`, where the most specific rule applies. A
 * directory may import from itself, apart from the pairs in `separate`. Test files may also import any test helper and
 * src/pki. Importing a forwarding module is a violation.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '..');
const importPattern =
  /(?:^|\n)\s*(?:import|export)\s[^'"]*?from\s+['"](\.[^'"]+)['"]|import\(\s*['"](\.[^'"]+)['"]\s*\)|(?:^|\n)import\s+['"](\.[^'"]+)['"]/g;

/**
 * The first words of a module that only keeps an import path of an earlier release working. Our own code must import
 * the real module.
 */
const forwardingMark = '/** @deprecated A released import path.';

/**
 * Pairs of directories where the first must not import from the second. Within `src/cli`, the local cluster and the
 * installer share only `host/`.
 */
const separate: readonly (readonly [from: string, to: string])[] = [
  ['src/cli/install', 'src/cli/local-cluster'],
  ['src/cli/local-cluster', 'src/cli/install'],
  ['src/cli/host', 'src/cli/local-cluster'],
  ['src/cli/host', 'src/cli/install'],
];

export interface Violation {
  readonly file: string;
  readonly imports: string;
}

export function checkImports(
  files: ReadonlyMap<string, string>,
  rules: Readonly<Record<string, readonly string[]>>,
): Violation[] {
  const folders = Object.keys(rules).sort((a, b) => b.length - a.length);
  const within = (path: string, folder: string) => path === folder || path.startsWith(`${folder}/`);
  const violations: Violation[] = [];
  for (const [file, text] of files) {
    const folder = folders.find((candidate) => within(file, candidate));
    if (folder === undefined || text.startsWith(forwardingMark)) continue;
    const isTest = /\.(test|e2e)\.ts$|\/testing\//.test(file);
    for (const match of text.matchAll(importPattern)) {
      const target = relative(root, resolve(root, dirname(file), (match[1] ?? match[2] ?? match[3])!));
      const allowed =
        [folder, ...rules[folder]!].some((prefix) => within(target, prefix)) && !isForeignRule(target, folder);
      const isCrossing = !isTest && separate.some(([from, to]) => within(file, from) && within(target, to));
      const helper = isTest && (target.includes('/testing/') || within(target, 'src/pki'));
      const forwards = files.get(target)?.startsWith(forwardingMark) === true;
      if (forwards || isCrossing || (!allowed && !helper)) violations.push({ file, imports: target });
    }
  }
  return violations;

  /**
   * Whether the target falls under the rule of a parent directory of `folder`, and the rule of `folder` does not list
   * it.
   */
  function isForeignRule(target: string, folder: string): boolean {
    const owner = folders.find((candidate) => within(target, candidate));
    return (
      owner !== undefined &&
      owner !== folder &&
      within(folder, owner) &&
      !rules[folder]!.some((prefix) => within(target, prefix))
    );
  }
}

function readTree(folder: string, into: Map<string, string>): void {
  for (const name of readdirSync(join(root, folder))) {
    const path = join(folder, name);
    if (statSync(join(root, path)).isDirectory()) {
      if (name !== 'node_modules') readTree(path, into);
    } else if (/\.tsx?$/.test(name)) into.set(path, readFileSync(join(root, path), 'utf8'));
  }
}

if (import.meta.main) {
  const rules = JSON.parse(readFileSync(join(import.meta.dirname, 'import-rules.json'), 'utf8'));
  const files = new Map<string, string>();
  for (const folder of ['src', 'web', 'sim', 'e2e', 'bench', 'examples']) {
    if (statSync(join(root, folder), { throwIfNoEntry: false })) readTree(folder, files);
  }
  const violations = checkImports(files, rules);
  for (const { file, imports } of violations)
    console.error(`${file} must not import ${imports} (see tools/import-rules.json and tools/check-imports.ts)`);
  console.log(`imports: ${files.size} files, ${violations.length} violations`);
  process.exit(violations.length === 0 ? 0 : 1);
}
