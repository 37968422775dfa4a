import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const sources = join(import.meta.dirname, '../..');

test('importing node-http.ts does not load undici, whereas importing node:http does', () => {
  const undiciAfter = (specifier: string) =>
    execFileSync(process.execPath, [
      '--input-type=module',
      '--eval',
      `import ${JSON.stringify(specifier)}; console.log(process.moduleLoadList.some((name) => name.includes('undici')));`,
    ]).toString();
  expect(undiciAfter(join(import.meta.dirname, 'node-http.ts'))).toBe('false\n');
  expect(undiciAfter('node:http')).toBe('true\n');
});

test('production code imports only types from node:http', () => {
  const offenders = globSync('**/*.ts', { cwd: sources }).filter((file) => {
    if (/\.test\.ts$|(^|\/)testing\//.test(file)) return false;
    return /^import (?!type\b)[^;]*?from 'node:http';$/m.test(readFileSync(join(sources, file), 'utf8'));
  });
  expect(offenders).toEqual([]);
});
