import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runWithin, TimeoutError } from './run-within.ts';

it('returns the output of a command, and fails with its error output', async () => {
  expect(await runWithin(60_000, 'echo', ['text'])).toBe('text\n');
  await expect(runWithin(60_000, 'sh', ['-c', 'printf "no\\n  way\\n" >&2; exit 3'])).rejects.toThrow(/^no way$/);
  await expect(runWithin(60_000, 'sh', ['-c', 'exit 3'])).rejects.toThrow('"sh" exited with 3');
  await expect(runWithin(60_000, 'no-such-command', [])).rejects.toThrow('ENOENT');
});

it('kills the command and its children at the timeout', async () => {
  // Imitates `mount` waiting for mount.nfs, which keeps running if only `mount` is killed.
  const script = 'trap "" TERM; sleep 1000 & echo $! >"$0"; wait; sleep 1000';
  const file = `/tmp/run-within-${process.pid}`;
  await expect(runWithin(1_000, 'sh', ['-c', script, file])).rejects.toThrow(TimeoutError);
  const inner = Number(readFileSync(file, 'utf8'));
  await expect.poll(() => isAlive(inner)).toBe(false);
});

/** A zombie process counts as dead. */
function isAlive(pid: number): boolean {
  try {
    return !/^\d+ \(.*\) Z/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
