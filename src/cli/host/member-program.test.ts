import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { memberProgram, narrow, placesInSources } from './member-program.ts';

test("builds the bundle despite another checkout's index, and returns the same script path on later calls", async () => {
  const cache = mkdtempSync(join(tmpdir(), 'trimast-program-'));
  try {
    // An index written by another checkout that shares node_modules.
    writeFileSync(join(cache, 'program.json'), JSON.stringify({ script: import.meta.filename, sources: {} }));
    const script = await memberProgram(cache);
    expect(readdirSync(dirname(script))).toContain('member-main.mjs');
    expect(readFileSync(join(dirname(script), 'agent.mjs'), 'utf8')).toContain('agent runs');
    expect(await memberProgram(cache)).toBe(script);
    rmSync(script);
    expect(await memberProgram(cache)).toBe(script);
  } finally {
    rmSync(cache, { recursive: true });
  }
});

test('rewrites import.meta paths, so that bundled modules find the files next to their sources', () => {
  const code = "readFileSync(new URL('./data.json', import.meta.url)); join(import.meta.dirname, 'x');";
  expect(placesInSources(code, '/src/a b/c.ts')).toBe(
    'readFileSync(new URL(\'./data.json\', "file:///src/a%20b/c.ts")); join("/src/a b", \'x\');',
  );
  expect(placesInSources('const x = 1;', '/src/a.ts')).toBeUndefined();
  expect(placesInSources('import.meta.url', '/node_modules/p/a.js')).toBeUndefined();
});

test('escapes non-ASCII characters without changing their meaning', () => {
  const text = 'é → 😀';
  const code = narrow(JSON.stringify(text));
  expect(code).toBe('"\\u00e9 \\u2192 \\ud83d\\ude00"');
  expect(JSON.parse(code)).toBe(text);
});
