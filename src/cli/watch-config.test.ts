import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchConfig } from './watch-config.ts';

const warn = vi.hoisted(() => vi.fn());
vi.mock('../lib/logger.ts', () => ({ createLogger: () => ({ warn }) }));

it('logs an invalid edit, and applies the next valid one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'watch-config-'));
  const file = join(directory, 'lb.json');
  writeFileSync(file, '1');
  const changed = vi.fn();
  const unwatch = watchConfig(file, () => JSON.parse(readFileSync(file, 'utf8')), changed);
  onTestFinished(() => {
    unwatch();
    rmSync(directory, { recursive: true });
  });
  // The edit is repeated, because the watcher takes its first look at the file asynchronously.
  const edit = () => {
    appendFileSync(file, '}');
    expect(warn).toHaveBeenCalledWith({ file, error: expect.stringContaining('JSON') }, expect.any(String));
  };
  await vi.waitFor(edit, { timeout: 10_000, interval: 200 });
  writeFileSync(file, '2');
  await expect.poll(() => changed.mock.calls, { timeout: 10_000 }).toEqual([[2]]);
}, 30_000);
