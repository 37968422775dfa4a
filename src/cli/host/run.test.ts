import { expect, test } from 'vitest';
import { run, tryRun } from './run.ts';

test('distinguishes a timeout from termination by a signal', async () => {
  const slow = await tryRun('sleep', ['300'], '', 10);
  expect(slow).toMatchObject({ exitCode: 128, stderr: 'timed out after 0.01 s' });
  const killed = await tryRun('sh', ['-c', 'echo no >&2; kill -KILL $$']);
  expect(killed).toMatchObject({ exitCode: 128, stderr: 'no\nterminated by SIGKILL' });
});

test('the error names the command and includes its output', async () => {
  await expect(run('sh', ['-c', 'echo why >&2; exit 3'])).rejects.toThrow(
    'sh -c echo why >&2; exit 3 failed with 3: why',
  );
});
