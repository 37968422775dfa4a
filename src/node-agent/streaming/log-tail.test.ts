import { mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findTailOffset } from './log-tail.ts';

const line = (tag: 'F' | 'P', text: string) => `2026-01-01T00:00:00.000000000Z stdout ${tag} ${text}\n`;

test.each([
  ['an unfinished last line is a line', [line('F', 'one'), line('P', 'two')], 1, 1],
  ['and so are its parts together', [line('F', 'one'), line('P', 'tw'), line('P', 'o')], 1, 1],
  ['it comes before the ones above it', [line('F', 'one'), line('F', 'two'), line('P', 'three')], 2, 1],
  ['parts of a whole line count once', [line('F', 'one'), line('P', 'tw'), line('F', 'o')], 1, 1],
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
