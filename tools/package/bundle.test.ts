import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bundleProgram, placesInPackage, repository } from './bundle.ts';

test('rewrites paths relative to import.meta so that they resolve in the package', () => {
  const started: string[] = [];
  const note = (file: string) => {
    started.push(file);
    return 'worker.mjs';
  };
  const code = [
    "readFileSync(new URL('../data.txt', import.meta.url))",
    "new Worker(new URL('./worker.ts', import.meta.url))",
    "join(import.meta.dirname, 'x')",
    'if (import.meta.main)',
  ].join('\n');
  expect(placesInPackage(code, 'src/a/b.ts', note).split('\n')).toEqual([
    'readFileSync(new URL(\'../data.txt\', new URL("./src/a/b.ts", import.meta.url).href))',
    "new Worker(new URL('./worker.mjs', import.meta.url))",
    'join((import.meta.dirname + "/src/a"), \'x\')',
    'if (import.meta.main)',
  ]);
  expect(started).toEqual(['src/a/worker.ts']);
});

test('the bundled program runs without the sources and node_modules', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-package-'));
  try {
    await bundleProgram(folder);
    const run = (...args: string[]) =>
      execFileSync(process.execPath, [join(folder, 'main.mjs'), ...args], { encoding: 'utf8' });
    expect(run('version')).toMatch(/^trimast \d/);
    const head = execFileSync('git', ['-C', repository, 'rev-parse', 'HEAD'], { encoding: 'utf8' }).trim();
    expect(run('version', '--commit')).toMatch(new RegExp(`^${head}(-dirty)?$`, 'm'));
    expect(run('help')).toContain('high');
    expect(run('pki', 'init', '--pki', join(folder, 'pki'))).toContain('ca.crt');
    expect(readFileSync(join(folder, 'src/api/generated/descriptions.json'), 'utf8')).toContain('core.v1.PodSpec');

    // A long-running program must load no further code, and only the files that are allowed below, because an upgrade
    // may replace them.
    for (const name of ['master', 'agent', 'lb', 'worker', 'log-writer-thread']) {
      const code = readFileSync(join(folder, `${name}.mjs`), 'utf8');
      const imported = [...code.matchAll(/^import .*? from "([^"]+)"|\bimport\(["'`]([^"'`]+)/gm)].map(
        ([, a, b]) => a ?? b,
      );
      expect(imported).toContain('node:fs');
      expect(imported.filter((from) => !from!.startsWith('node:'))).toEqual([]);
      const read = [...code.matchAll(/readFileSync\(new URL\("([^"]*)/g)].map(([, file]) => file);
      // Only an npm installation reads dashboard.json. A package has the dashboard inlined.
      const allowed = ['../generated/descriptions.json', '../../../dashboard.json'];
      expect(read.filter((file) => !allowed.includes(file!))).toEqual([]);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});
