import { fdatasync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ValueFile } from './value-file.ts';

vi.mock('node:fs', async (original) => ({ ...(await original<object>()), fdatasync: vi.fn() }));

beforeEach(() => void vi.mocked(fdatasync).mockClear());

const part = Buffer.alloc(1 << 20);
const unexpected = (error: Error) => expect.unreachable(String(error));

function newFile(onDamaged: (error: Error) => void = unexpected) {
  const dir = mkdtempSync(join(tmpdir(), 'values-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return new ValueFile({ dir, onDamaged, onRefused: unexpected }, part.length);
}

test('ValueFile syncs in steps, one sync at a time, without blocking writes', async () => {
  const file = newFile();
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

test('ValueFile reports a failed sync as damage, because the disk may still hold older values', async () => {
  const onDamaged = vi.fn();
  const file = newFile(onDamaged);
  await file.write(file.take(2), [part, part]);
  vi.mocked(fdatasync).mock.calls[0]![1](new Error('EIO: i/o error, fdatasync'));
  expect(onDamaged.mock.calls.map(([error]) => error.message)).toEqual([
    'values did not reach the disk: EIO: i/o error, fdatasync; the disk may be failing',
  ]);
});
