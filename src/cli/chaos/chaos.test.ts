import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseDuration, parseLimits } from '../commands/chaos.ts';
import { encodeFaults, writeFaults } from './faults-file.ts';

test('encodes the control file in the layout that the fault library reads', () => {
  expect(encodeFaults({ clockOffsetMs: 0, disk: undefined })).toEqual(Buffer.alloc(24));
  const moved = encodeFaults({ clockOffsetMs: -1_000, disk: { type: 'full' } });
  expect([moved.readBigInt64LE(0), moved.readInt32LE(8), moved.readInt32LE(12)]).toEqual([-1_000_000_000n, 28, 0]);
  const failing = encodeFaults({ clockOffsetMs: 0, disk: { type: 'error' } });
  expect([failing.readInt32LE(8), failing.readInt32LE(12)]).toEqual([5, 5]);
  const slow = encodeFaults({ clockOffsetMs: 0, disk: { type: 'slow', syncMs: 20 } });
  expect([slow.readInt32LE(8), slow.readInt32LE(12), slow.readInt32LE(16)]).toEqual([0, 0, 20_000]);
});

test('creates the directory of the control file, and overwrites the file on a second write', () => {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-faults-'));
  try {
    const file = join(folder, 'sub/master-1.faults');
    writeFaults(file, { clockOffsetMs: 5, disk: undefined });
    writeFaults(file, { clockOffsetMs: 0, disk: { type: 'error' } });
    expect(readFileSync(file)).toEqual(encodeFaults({ clockOffsetMs: 0, disk: { type: 'error' } }));
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('parseDuration accepts durations with a unit and rejects a bare number', () => {
  expect(parseDuration('--every', '500ms')).toBe(500);
  expect(parseDuration('--duration', '1.5m')).toBe(90_000);
  expect(parseDuration('--duration', '1h')).toBe(3_600_000);
  expect(() => parseDuration('--duration', '10')).toThrow('--duration 10: expected a duration such as 90s, 10m or 1h');
});

test('parseLimits sets a staleness limit only with --max-stale, and defaults --max-gap to 15 s', () => {
  expect(parseLimits({ rate: 150 })).toEqual({ maxGapMs: 15_000 });
  expect(parseLimits({ rate: 150, maxGap: '2s' })).toEqual({ maxGapMs: 2_000 });
  expect(parseLimits({ rate: 150, maxStale: '10s' })).toEqual({ maxGapMs: 15_000, maxStaleMs: 10_000 });
});
