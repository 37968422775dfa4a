import { expect, test } from 'vitest';
import { emptyConfiguration } from './core/configuration.ts';
import { ContradictionError, checkAppend, checkCommit } from './core/contradiction.ts';
import { RaftLog } from './core/log.ts';
import { type Entry, message } from './core/types.ts';
import { MemoryLogStorage } from './memory-log-storage.ts';

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'empty',
  origin: 0,
  sequence: 0,
  command: new Uint8Array(),
});

/** Returns a log with entries 1 to 3 of term 1, of which the first two are committed. */
function log(): RaftLog {
  const storage = new MemoryLogStorage();
  storage.write({ entries: [1, 2, 3].map((index) => entry(index, 1)), sync: true }, () => undefined);
  return new RaftLog(storage, 2, 0, emptyConfiguration);
}
const append = (index: number, logTerm: number, ...entries: Entry[]) =>
  message({ type: 'append', from: 1, to: 2, term: 5, index, logTerm, entries });

test('a leader may overwrite only uncommitted entries', () => {
  checkAppend(log(), append(1, 1, entry(2, 1), entry(3, 4)));
  checkAppend(log(), append(3, 4));
  expect(() => checkAppend(log(), append(2, 4))).toThrow(ContradictionError);
  expect(() => checkAppend(log(), append(1, 1, entry(2, 4)))).toThrow(
    /committed entry 2 has term 1 on this member.*an entry of term 4/,
  );
});

test('a commit index beyond the end of the log reveals that the disk lost entries', () => {
  const heartbeat = (commit: number) => message({ type: 'heartbeat', from: 1, to: 2, term: 5, commit });
  checkCommit(log(), heartbeat(3));
  expect(() => checkCommit(log(), heartbeat(4))).toThrow(/ends at entry 3.*acknowledgement of entry 4/);
});

test('a different term at the commit index reveals that the disk was rolled back', () => {
  const heartbeat = (logTerm: number) => message({ type: 'heartbeat', from: 1, to: 2, term: 5, commit: 3, logTerm });
  checkCommit(log(), heartbeat(1));
  // Older versions do not send the entry's term.
  checkCommit(log(), heartbeat(0));
  expect(() => checkCommit(log(), heartbeat(2))).toThrow(/entry 3 has term 1 .*of term 2.*rolled back/);
});
