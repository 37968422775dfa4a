import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';

const commands = resolve(import.meta.dirname, '../commands');
/** Matches `import('…')`, except in type positions. */
const laterImport = /(?<!: |<|\| )\bimport\('(\.[^']+\.ts)'\)(?!\.[A-Z])/g;
const nowImport = /^(?:import|export|\}) (?!type\b)[^'"]*?'(\.[^']+\.ts)';$/gm;

const pathsIn = (file: string, pattern: RegExp) =>
  [...readFileSync(file, 'utf8').matchAll(pattern)].map(([, path]) => join(dirname(file), path!));

/** Returns `files` and their transitive static imports. */
function withImports(files: readonly string[]): Set<string> {
  const all = new Set(files);
  for (const file of all) for (const path of pathsIn(file, nowImport)) all.add(path);
  return all;
}

test.each(['master', 'agent', 'lb'])(
  '%s: the modules that its dependencies import dynamically are loaded at startup or preloaded',
  (kind) => {
    const command = join(commands, `${kind}.ts`);
    const atStart = withImports([command]);
    expect(atStart.size).toBeGreaterThan(10);
    const afterStart = withImports(pathsIn(command, laterImport));
    // Only masters issue certificates. The other components use this module only for file names.
    const unused = kind === 'master' ? undefined : join(commands, '../../pki/pki-directory.ts');
    const later = [...atStart]
      .filter((file) => file !== command && file !== unused)
      .flatMap((file) => pathsIn(file, laterImport));
    expect(later.filter((file) => !atStart.has(file) && !afterStart.has(file))).toEqual([]);
  },
);
