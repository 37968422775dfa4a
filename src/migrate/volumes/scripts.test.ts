import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commandFor, scripts } from './scripts.ts';

function run(script: string, directory: string, input?: Buffer): Buffer {
  const [program, ...args] = commandFor(script, directory);
  return execFileSync(program!, args, { input, stdio: 'pipe' });
}

function volume(): string {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-volume-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function copied(): [string, string] {
  const [from, to] = [volume(), volume()];
  run(
    `mkdir d; echo abc >d/file; echo x >$'\\xff\\n'; ln -s d/file link; truncate -s 5M hole; touch -d @1000 d/file`,
    from,
  );
  run(`touch .stale; ${scripts.clear}`, to);
  run(scripts.unpack, to, run(scripts.pack, from));
  return [from, to];
}

test('a copy has the checksums of its original', () => {
  const [from, to] = copied();
  expect(String(run(scripts.checksums, to))).toMatch(/^\w{32}\n\w{32}\n$/);
  expect(run(scripts.checksums, to)).toEqual(run(scripts.checksums, from));
});

test.each([
  'echo abd >d/file; touch -d @1000 d/file',
  'chmod 600 d/file',
  'touch d/file',
  'ln -sfn hole link',
  'mv hole other',
])('the checksums and the stamp detect the change: %s', (change) => {
  const [from, to] = copied();
  const stamp = run(scripts.stamp, to);
  run(change, to);
  expect(run(scripts.checksums, to)).not.toEqual(run(scripts.checksums, from));
  expect(run(scripts.stamp, to)).not.toEqual(stamp);
});

test('unpacking a truncated archive fails', () => {
  const from = volume();
  run('head -c 100000 /dev/zero >file', from);
  expect(() => run(scripts.unpack, volume(), run(scripts.pack, from).subarray(0, 51_200))).toThrow('Unexpected EOF');
});
