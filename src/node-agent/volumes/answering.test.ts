import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { expectAnswer } from './answering.ts';

it('times out on a file system that does not respond', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'answering-test-'));
  const { PATH } = process.env;
  try {
    await expectAnswer(folder);
    await writeFile(join(folder, 'stat'), '#!/bin/sh\nexec sleep 1000\n', { mode: 0o755 });
    process.env.PATH = `${folder}:${PATH}`;
    await expect(expectAnswer(folder, 500)).rejects.toThrow(
      'the volume has not responded within 0.5 s: check that its server',
    );
  } finally {
    process.env.PATH = PATH;
    await rm(folder, { recursive: true });
  }
});
