import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runForCode } from './commands.ts';

test.runIf(spawnSync('setpriv', ['--dump']).status === 0)(
  'runForCode starts its program with a parent-death signal',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'trimast-commands-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    await runForCode('sh', ['-c', 'exec setpriv --dump >"$0"', join(folder, 'state')]);
    expect(readFileSync(join(folder, 'state'), 'utf8')).toMatch(/death signal: KILL/);
  },
);

test('runForCode distinguishes an exit code from a missing program', async () => {
  expect(await runForCode('sh', ['-c', 'exit 4'])).toBe(4);
  await expect(runForCode('trimast-missing', [])).rejects.toThrow('trimast-missing');
});
