/** Runs the example controller in docs/internals/controllers.md exactly as written. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Service } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { harness } from '../testing/harness.ts';
import { deploymentOf } from '../testing/objects.ts';
import type { ControllerContext } from './context.ts';
import type { Runnable } from './control-loop.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-documentation-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('the example controller runs and has fewer than 60 lines', async () => {
  const page = readFileSync(resolve(import.meta.dirname, '../../../docs/internals/controllers.md'), 'utf8');
  const code = /```ts\n(.*?)```/s.exec(page)![1]!;
  expect(code.split('\n').length).toBeLessThan(60);
  const file = join(folder, 'controller.mjs');
  const plain = stripTypeScriptTypes(code).replace(
    /'(\.\.\/[^']+)'/g,
    (_, path) => `'${resolve(import.meta.dirname, path)}'`,
  );
  writeFileSync(file, plain);
  const { exposeController } = (await import(file)) as { exposeController: (context: ControllerContext) => Runnable };

  const { client, context, stop } = harness();
  void exposeController(context).run();
  const ports = () => client.all<Service>(resources.services).map(({ spec }) => spec?.ports?.[0]?.port);
  const annotate = (port: string | null) =>
    client.patch(resources.deployments, { namespace: 'default', name: 'web' }, 'merge', {
      metadata: { annotations: { 'example.com/port': port } },
    });
  await client.create(resources.deployments, deploymentOf('web', 1));
  await annotate('80');
  await client.until(() => ports()[0] === 80);
  await annotate('8080');
  await client.until(() => ports()[0] === 8080);
  await annotate(null);
  await client.until(() => ports().length === 0);
  stop();
});
