import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

test('a loaded module can be imported again after its file is deleted, but a module that never existed fails with ENOENT', () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-find-'));
  const quoted = JSON.stringify;
  const files = {
    'node_modules/late/package.json': '{"type":"module","exports":"./index.js"}',
    'node_modules/late/index.js': 'export const name = "late";',
    'part.ts': 'export const name: string = "part";',
    'other/place.ts': `export const ask = async () => [await import('late'), await import(${quoted('../part.ts')})];
      export const never = () => import('./never.ts');`,
    'main.ts': `import { rmSync } from 'node:fs';
      import { cacheModuleResolution } from '${join(import.meta.dirname, 'cached-resolution.ts')}';
      import { ask, never } from './other/place.ts';
      import ${quoted('./part.ts')};
      cacheModuleResolution();
      await import('late');
      rmSync('node_modules', { recursive: true });
      rmSync('part.ts');
      const names = (await ask()).map(({ name }) => name);
      console.log(...names, await never().catch((error) => error.code));`,
  };
  try {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
    const output = execFileSync(process.execPath, ['main.ts'], { cwd: folder, encoding: 'utf8' });
    expect(output.trim()).toBe('late part ENOENT');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
