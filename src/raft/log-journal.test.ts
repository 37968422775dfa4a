import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { journalBytes, LogJournal, maxJournaledBytes } from './log-journal.ts';

let dir: string;
let path: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-journal-'));
  path = join(dir, 'JOURNAL');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function written(epoch: number, jobs: readonly string[]): LogJournal {
  const journal = new LogJournal(path, epoch);
  for (const job of jobs) expect(journal.append(Buffer.from(job))).toBe(true);
  journal.sync();
  return journal;
}

function read(epoch: number): string[] {
  const journal = new LogJournal(path, epoch);
  const jobs = journal.read().map(String);
  journal.close();
  return jobs;
}

test('the journal is preallocated, and returns the appended jobs in order', () => {
  written(3, ['one', '', 'three']).close();
  expect(statSync(path).size).toBe(journalBytes);
  expect(read(3)).toEqual(['one', '', 'three']);
});

test('a truncated file is restored to full size and keeps its intact records', () => {
  written(3, ['one', 'two']).close();
  truncateSync(path, 18 + 3 + 18 + 2);
  expect(read(3)).toEqual(['one']);
  expect(statSync(path).size).toBe(journalBytes);
});

test('appending continues after the records that were read', () => {
  written(1, ['one', 'two']).close();
  const journal = new LogJournal(path, 1);
  journal.read();
  journal.append(Buffer.from('three'));
  expect(journal.readBack().map(String)).toEqual(['one', 'two', 'three']);
  journal.close();
});

test('the journal ignores records of an earlier epoch, even at a record boundary', () => {
  const journal = written(1, ['aaa', 'bbb', 'ccc']);
  journal.restart();
  expect([journal.isEmpty, journal.epoch]).toEqual([true, 2]);
  expect(read(2)).toEqual([]);
  // The new record has the length of the one that it overwrites, so an old record follows directly.
  journal.append(Buffer.from('ddd'));
  expect(journal.readBack().map(String)).toEqual(['ddd']);
  expect(read(2)).toEqual(['ddd']);
  expect(read(1)).toEqual([]);
  journal.close();
});

test('a flipped bit ends reading at that record, and readBack reports corruption', () => {
  const journal = written(1, ['first', 'second', 'third']);
  const whole = readFileSync(path);
  const [begin, end] = [18 + 5, 18 + 5 + 18 + 6];
  for (let at = begin; at < end; at++) {
    const damaged = Buffer.from(whole);
    damaged[at]! ^= 1 << (at & 7);
    writeFileSync(path, damaged);
    expect(read(1)).toEqual(['first']);
  }
  const damaged = Buffer.from(whole);
  damaged[begin + 20]! ^= 4;
  writeFileSync(path, damaged);
  expect(() => journal.readBack()).toThrow(/Corruption: record 2 of 3/);
  journal.close();
});

test('the journal refuses an oversized job, and any job once the file is full', () => {
  const journal = new LogJournal(path, 1);
  expect(journal.append(Buffer.alloc(maxJournaledBytes + 1))).toBe(false);
  const job = Buffer.alloc(maxJournaledBytes, 5);
  let taken = 0;
  while (journal.append(job)) taken++;
  expect(taken).toBe(Math.floor(journalBytes / (maxJournaledBytes + 18)));
  expect(journal.readBack().length).toBe(taken);
  expect(statSync(path).size).toBe(journalBytes);
  journal.close();
});
