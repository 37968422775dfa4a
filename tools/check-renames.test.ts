import { expect, test } from 'vitest';
import { usesRename } from './check-renames.ts';

test.each([
  ["import { renameSync } from 'node:fs';", true],
  ["import {\n  open,\n  rename as move,\n} from 'node:fs/promises';", true],
  ["import * as fs from 'node:fs';\nfs.renameSync(a, b);", true],
  ["import fs from 'node:fs';\nawait fs.promises.rename(a, b);", true],
  ["const { rename } = await import('node:fs/promises');", true],
  ["import { rename } from './names.ts';\nimport { open } from 'node:fs';", false],
  ["import fs from 'node:fs';\nqueue.rename(a, b);", false],
])('usesRename(%j) is %s', (source, expected) => {
  expect(usesRename(source)).toBe(expected);
});
