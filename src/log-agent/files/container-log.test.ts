import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { LogRecord } from '../record.ts';
import { ContainerWriter } from '../testing/container-writer.ts';
import { blockBytes, ContainerLog } from './container-log.ts';
import { Positions } from './positions.ts';

let folder: string;
let writer: ContainerWriter;
let clock: ManualClock;
let positions: Positions;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'container-log-'));
  writer = new ContainerWriter(folder, { namespace: 'shop', name: 'web', uid: 'u1' }, 'main');
  clock = new ManualClock(Date.now());
  positions = new Positions(join(folder, 'positions.jsonl'));
});
afterEach(() => {
  positions.close();
  rmSync(folder, { recursive: true });
});

const source = { kind: 'container', node: 'n', labels: {}, annotations: {} } as const;

function logOf(): ContainerLog {
  return new ContainerLog({
    ...{ pipeline: 'p', folder: writer.folder, name: 'u1/main', lines: undefined, sinceMs: 0, positions, clock },
    transformOf:
      () =>
      ({ timeNs, stream, text }, id) => ({ source, id, timeNs, stream, text, fields: {} }),
  });
}

/** Reads and returns all available events, and confirms them. */
async function sentBy(log: ContainerLog): Promise<string[]> {
  const records: LogRecord[] = [];
  const block = Buffer.alloc(blockBytes);
  for (let result = await log.read(records, block); result; result = await log.read(records, block))
    positions.set('p', result.marks);
  return records.map(({ text }) => text);
}

describe('ContainerLog', () => {
  it("sends a container's last output that lacks a line feed, even if the pod still exists", async () => {
    const log = logOf();
    writer.write(['started']);
    writer.write(['fatal: no '], 'stdout', 'P');
    writer.write(['space'], 'stdout', 'P');
    expect(await sentBy(log)).toEqual(['started']);
    // No file changes any more, so only `retryAtMs` triggers the next read.
    for (let reads = 0; log.retryAtMs !== undefined && reads < 10; reads++) {
      clock.advance(log.retryAtMs - clock.monotonicMs());
      const texts = await sentBy(log);
      if (texts.length === 0) continue;
      expect(texts).toEqual(['fatal: no space']);
      expect(await sentBy(logOf())).toEqual([]);
      return;
    }
    expect.unreachable('it was never sent');
  });

  it('waits for the rest of a long line that the runtime has split', async () => {
    const log = logOf();
    writer.write(['begin '], 'stdout', 'P');
    expect(await sentBy(log)).toEqual([]);
    clock.advance(2_000);
    expect(await sentBy(log)).toEqual([]);
    writer.write(['end']);
    expect(await sentBy(log)).toEqual(['begin end']);
  });
});
