import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createProgram } from '../program.ts';
import { commandGroups } from './groups.ts';
import { renderReference } from './reference.ts';

test('the CLI reference is up to date (regenerate it with "npm run docs")', async () => {
  const page = join(import.meta.dirname, '../../../docs/reference/cli.md');
  await expect(renderReference(createProgram())).toMatchFileSnapshot(page);
});

test('the help lists every command under its task (see groups.ts)', () => {
  const listed = createProgram()
    .helpInformation()
    .match(/^\S.*:$|(?<=^ {2})[a-z][\w-]*/gm);
  const sections = Object.entries(commandGroups).flatMap(([title, names]) => [`${title}:`, ...names]);
  expect(listed).toEqual(['Options:', ...sections, 'Commands:', 'help']);
});
