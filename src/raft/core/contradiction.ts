/**
 * The leader's message contradicts this member's log, which is possible only if a voter has lost durable state.
 * Continuing would spread the damage, so the member stops and is rebuilt.
 */
import type { RaftLog } from './log.ts';
import type { Message } from './types.ts';

export class ContradictionError extends Error {
  override readonly name = 'ContradictionError';
}

/**
 * Checks an append against the locally committed entries.
 *
 * @throws ContradictionError
 */
export function checkAppend(log: RaftLog, { from, term, index, logTerm, entries }: Message): void {
  if (index > log.committed) return;
  const compare = (at: number, theirs: number) => {
    // The term is undefined if the entry is uncommitted or compacted.
    const own = at <= log.committed ? log.term(at) : undefined;
    if (own === undefined || own === theirs) return;
    throw new ContradictionError(
      `committed entry ${at} has term ${own} on this member, but member ${from}, the leader of term ${term}, has an entry of term ${theirs} at that index`,
    );
  };
  compare(index, logTerm);
  for (const entry of entries) compare(entry.index, entry.term);
}

/**
 * Checks a heartbeat's commit index, which never exceeds what this member has acknowledged.
 *
 * @throws ContradictionError
 */
export function checkCommit(log: RaftLog, { from, commit, logTerm }: Message): void {
  const own = log.term(commit);
  // The terms are compared only if both are known: a leader of an older version sends 0, and this member may have
  // compacted the entry.
  if (own !== undefined && own !== logTerm && logTerm !== 0)
    throw new ContradictionError(
      `entry ${commit} has term ${own} on this member, but leader ${from} recorded that this member acknowledged an entry of term ${logTerm} at that index: this member's disk was rolled back to an earlier state`,
    );
  if (commit <= log.lastIndex()) return;
  throw new ContradictionError(
    `the log ends at entry ${log.lastIndex()}, but leader ${from} has this member's acknowledgement of entry ${commit}: this member's disk has lost entries`,
  );
}
