/** Runs the example plugin and its test from docs/internals/scheduler.md. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { defaultPlugins } from '../plugins/index.ts';
import { TestCluster } from '../testing/test-cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-documentation-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('the documented example plugin has fewer than 60 lines and passes its test', async () => {
  const page = readFileSync(resolve(import.meta.dirname, '../../../docs/internals/scheduler.md'), 'utf8');
  const [plugin = '', itsTest = ''] = [...page.matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => code);
  expect(plugin.split('\n').length).toBeLessThan(60);
  const home = resolve(import.meta.dirname, '../plugins/tenant-isolation');
  const module = `${plugin}\nexport function run({ TestCluster, defaultPlugins, expect }) {\n${itsTest}\n}\n`;
  const file = join(folder, 'plugin.mjs');
  writeFileSync(
    file,
    stripTypeScriptTypes(module).replace(/'(\.\.\/[^']+)'/g, (_, path) => `'${resolve(home, path)}'`),
  );
  const { run } = (await import(file)) as { run: (tools: object) => void };
  run({ TestCluster, defaultPlugins, expect });
  expect.assertions(4);
});
