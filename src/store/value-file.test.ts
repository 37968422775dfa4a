import { fdatasync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ValueFile } from './value-file.ts';

vi.mock('node:fs', async (original) => ({ ...(await original<object>()), fdatasync: vi.fn() }));

test('it goes to disk bit by bit, with one sync at a time for which no write waits', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'values-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const unexpected = (error: Error) => expect.unreachable(String(error));
  const part = Buffer.alloc(1 << 20);
  const file = new ValueFile({ dir, onDamaged: unexpected, onRefused: unexpected }, part.length);
  const syncs = vi.mocked(fdatasync).mock.calls;
  await file.write(file.take(1), [part]);
  expect(syncs).toHaveLength(0);
  for (let count = 0; count < 6; count++) await file.write(file.take(1), [part]);
  expect(syncs).toHaveLength(1);
  syncs[0]![1](null);
  expect(syncs).toHaveLength(2);
  syncs[1]![1](null);
  expect(syncs).toHaveLength(2);
});
