import { mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ManualClock } from '../clock.ts';
import { watchDirectory } from './watch-directory.ts';

test('without an inotify instance, the directory is polled until the watch is stopped', () => {
  const directory = mkdtempSync(join(tmpdir(), 'watch-directory-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const clock = new ManualClock();
  const watch = () => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  };
  let changes = 0;
  const stop = watchDirectory(directory, () => changes++, { clock, watch });
  const changesAfter = (modifiedSeconds: number) => {
    utimesSync(directory, 1, modifiedSeconds);
    clock.advance(10_000);
    return changes;
  };
  expect([1, 1, 2].map(changesAfter)).toEqual([1, 1, 2]);
  stop();
  expect(changesAfter(3)).toBe(2);
});

test('a missing directory is an error', () => {
  expect(() => watchDirectory(join(import.meta.dirname, 'absent'), () => undefined)).toThrow('ENOENT');
});
