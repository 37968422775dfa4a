import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createProgram } from '../program.ts';
import { renderReference } from './reference.ts';

test('the CLI reference is up to date (regenerate it with "npm run docs")', async () => {
  const page = join(import.meta.dirname, '../../../docs/reference/cli.md');
  await expect(renderReference(createProgram())).toMatchFileSnapshot(page);
});
