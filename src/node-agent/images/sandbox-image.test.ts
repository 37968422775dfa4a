import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isDamagedProgram } from './sandbox-image.ts';

test('a program is damaged if it is empty, cut off or zero-filled, but not if it cannot be read', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'sandbox-image-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = { empty: '', cut: '\x7fE', zeros: '\0'.repeat(300), intact: '\x7fELF\x02' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const damaged: string[] = [];
  for (const name of [...Object.keys(files), 'absent', '.'])
    if (await isDamagedProgram(join(directory, name))) damaged.push(name);
  expect(damaged).toEqual(['empty', 'cut', 'zeros']);
});
