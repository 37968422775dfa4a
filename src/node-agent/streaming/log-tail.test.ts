import { mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findTailOffset } from './log-tail.ts';

const line = (tag: 'F' | 'P', text: string) => `2026-01-01T00:00:00.000000000Z stdout ${tag} ${text}\n`;

test.each([
  ['a partial last line counts as a line', [line('F', 'one'), line('P', 'two')], 1, 1],
  ['several partial lines at the end count as one line', [line('F', 'one'), line('P', 'tw'), line('P', 'o')], 1, 1],
  [
    'a partial last line counts toward the requested number',
    [line('F', 'one'), line('F', 'two'), line('P', 'three')],
    2,
    1,
  ],
  ['the parts of a complete line count as one line', [line('F', 'one'), line('P', 'tw'), line('F', 'o')], 1, 1],
])('findTailOffset: %s', async (_, lines, wanted, first) => {
  const folder = await mkdtemp(join(tmpdir(), 'log-tail-'));
  const text = lines.join('');
  await writeFile(join(folder, 'log'), text);
  const file = await open(join(folder, 'log'));
  try {
    expect(await findTailOffset(file, text.length, wanted)).toBe(lines.slice(0, first).join('').length);
  } finally {
    await file.close();
    await rm(folder, { recursive: true });
  }
});
