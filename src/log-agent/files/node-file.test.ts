import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { LogRecord } from '../record.ts';
import { sampleSource } from '../testing/sample-records.ts';
import { blockBytes, ContainerLog, type ContainerLogOptions } from './container-log.ts';
import { expandPattern } from './file-patterns.ts';
import { Positions } from './positions.ts';

const block = Buffer.alloc(blockBytes);
let folder: string;
let file: string;
let positions: Positions | undefined;
let log: ContainerLog;
let records: LogRecord[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'node-file-'));
  file = join(folder, 'logs/app.log');
  mkdirSync(dirname(file));
  records = [];
});
afterEach(() => {
  positions?.close();
  positions = undefined;
  rmSync(folder, { recursive: true });
});

/** Simulates a new agent process. Its clock is ahead, so that no rotated file looks as if it is still being written. */
function start(options: Partial<ContainerLogOptions> = {}, positionsFile = 'positions.jsonl'): void {
  positions?.close();
  positions = new Positions(join(folder, positionsFile));
  const clock = new ManualClock(Date.now() + 3_600_000);
  log = new ContainerLog({
    ...{ pipeline: 'p', folder: file, file, name: file, lines: undefined, sinceMs: 0, positions, clock },
    transformOf: () => (event, id) => ({ ...event, source: sampleSource, id, fields: {} }),
    ...options,
  });
}

/** Reads and confirms all available lines. */
async function drain(): Promise<string[]> {
  const before = records.length;
  for (let result = await log.read(records, block); result; result = await log.read(records, block))
    positions!.set('p', result.marks);
  return records.slice(before).map(({ text }) => text);
}

function copyTruncate(): void {
  copyFileSync(file, `${file}.1`);
  truncateSync(file);
}

describe.each([
  ['while the agent runs', () => undefined],
  ['while the agent is down', () => start()],
])('a file with a fixed header is rotated %s', (_, restart) => {
  it.each([
    ['by renaming', () => renameSync(file, `${file}.1`)],
    ['by copytruncate', copyTruncate],
  ])('%s: each line is sent once, with a unique id', async (_, rotate) => {
    start();
    await drain();
    for (const round of [1, 2, 3]) {
      appendFileSync(file, `header\nfirst ${round}\n`);
      restart();
      expect(await drain()).toEqual([...(round > 1 ? [`last ${round - 1}`] : []), 'header', `first ${round}`]);
      appendFileSync(file, `last ${round}\n`);
      rmSync(`${file}.1`, { force: true });
      rotate();
    }
    expect(new Set(records.map(({ id }) => id)).size).toBe(records.length);
    expect(positions!.files('p')).toHaveLength(2);
  });
});

it('a copy that is seen before the original is truncated is not sent again, even if it is shorter than the original', async () => {
  start();
  await drain();
  writeFileSync(file, 'one\n');
  await drain();
  copyFileSync(file, `${file}.1`);
  appendFileSync(file, 'two\n');
  expect(await drain()).toEqual(['two']);
  writeFileSync(file, 'three\n');
  start();
  expect(await drain()).toEqual(['three']);
  expect(await drain()).toEqual([]);
});

it('a backlog is read from the copy when the file is truncated between two reads', async () => {
  start();
  await drain();
  const lines = (name: string) => Array.from({ length: 600 }, (_, index) => `${name} ${index}`.padEnd(999));
  writeFileSync(file, `${lines('old').join('\n')}\n`);
  await log.read(records, block);
  copyTruncate();
  appendFileSync(file, `${lines('new').join('\n')}\n`);
  await drain();
  expect(records.map(({ text }) => text.trim())).toEqual([...lines('old'), ...lines('new')].map((line) => line.trim()));
});

it('unconfirmed lines keep their ids after copytruncate, and the same lines on another node get different ids', async () => {
  writeFileSync(file, 'same\n');
  start({ isNewFile: true });
  await log.read(records, block);
  copyTruncate();
  start();
  await drain();
  start({ isNewFile: true }, 'other-node.jsonl');
  await drain();
  expect(records.map(({ text, id }) => [text, id === records[0]!.id])).toEqual([
    ['same', true],
    ['same', true],
    ['same', false],
  ]);
});

it('a file is sent from its first line if its directory is created after the pipeline', async () => {
  rmSync(dirname(file), { recursive: true });
  start();
  await drain();
  mkdirSync(dirname(file));
  writeFileSync(file, 'one\ntwo\n');
  start();
  expect(await drain()).toEqual(['one', 'two']);
});

it('resumes from positions that an earlier release saved, which are keyed by inode and first line', async () => {
  writeFileSync(`${file}.1`, 'sent 1\nunsent 1\n');
  writeFileSync(file, 'sent 2\nunsent 2\n');
  const row = (path: string, firstLine: string) => JSON.stringify(['p', `${statSync(path).ino}:${firstLine}`, 7, 7]);
  writeFileSync(
    join(folder, 'positions.jsonl'),
    `{"version":1}\n${row(`${file}.1`, 'sent 1')}\n${row(file, 'sent 2')}\n`,
  );
  start();
  expect(await drain()).toEqual(['unsent 1', 'unsent 2']);
  start();
  expect(await drain()).toEqual([]);
});

it('a line longer than a block stays whole up to maxEventBytes', async () => {
  writeFileSync(file, `${'x'.repeat(3 * blockBytes)}\nnext\n`);
  start({ isNewFile: true, maxEventBytes: 4 * blockBytes });
  expect((await drain()).map(({ length }) => length)).toEqual([3 * blockBytes, 4]);
});

it('a pattern yields the original names of rotated files, and ignores compressed files', () => {
  const names = [
    'a.log',
    'a.log.1',
    'a.log.2.gz',
    'b.log-20260102',
    'c.log',
    'c-2026-01-02T03-04-05Z.log',
    'd-2026-01-02.log',
  ];
  expect(expandPattern('/logs/*', names)).toEqual([
    '/logs/a.log',
    '/logs/b.log',
    '/logs/c.log',
    '/logs/d-2026-01-02.log',
  ]);
  expect(expandPattern('/logs/?.l*g', names)).toEqual(['/logs/a.log', '/logs/b.log', '/logs/c.log']);
});
