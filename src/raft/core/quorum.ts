/**
 * Computes majorities over one set of voters, or over two during a membership change (Raft dissertation, section 4.3).
 * A joint decision needs a majority of each set. An empty set agrees with everything, so a non-joint configuration is
 * treated as a joint one with an empty outgoing set.
 */
import type { Configuration } from './types.ts';

export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the highest index that a majority of `voters` has acknowledged, or Infinity if there are no voters. */
export function majorityIndex(voters: readonly number[], acknowledged: (id: number) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  // An insertion sort, descending. This runs several times per tick and message, so it avoids sort() and its callback.
  const indexes: number[] = [];
  for (const id of voters) {
    const index = acknowledged(id);
    let at = indexes.length;
    for (; at > 0 && indexes[at - 1]! < index; at--) indexes[at] = indexes[at - 1]!;
    indexes[at] = index;
  }
  return indexes[voters.length >> 1]!;
}

/** Returns a member's vote, or undefined if it has not responded. */
export type Votes = (id: number) => boolean | undefined;

export function majorityVote(voters: readonly number[], votes: Votes): VoteResult {
  if (voters.length === 0) return 'won';
  const needed = (voters.length >> 1) + 1;
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes(id);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

/** Returns the highest index that a majority of each voter set has acknowledged. */
export function quorumIndex(configuration: Configuration, acknowledged: (id: number) => number): number {
  return Math.min(
    majorityIndex(configuration.incoming, acknowledged),
    majorityIndex(configuration.outgoing, acknowledged),
  );
}

export function quorumVote(configuration: Configuration, votes: Votes): VoteResult {
  const incoming = majorityVote(configuration.incoming, votes);
  const outgoing = majorityVote(configuration.outgoing, votes);
  if (incoming === 'lost' || outgoing === 'lost') return 'lost';
  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

export function isVoter(configuration: Configuration, id: number): boolean {
  return configuration.incoming.includes(id) || configuration.outgoing.includes(id);
}

/** Returns the voters of both sets and the learners, without duplicates, in ascending order. */
export function allMembers(configuration: Configuration): number[] {
  const all = new Set([...configuration.incoming, ...configuration.outgoing, ...configuration.learners]);
  return [...all].sort((a, b) => a - b);
}
