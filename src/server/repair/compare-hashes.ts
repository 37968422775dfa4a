/** Finds the replicas that have diverged, by comparing their state hashes at the same log index. Pure. */
export interface Mark {
  readonly index: number;
  readonly revision: number;
  readonly hash: string;
}

export interface ReplicaMarks {
  readonly id: number;
  /** A learner is checked, but does not count toward a majority. */
  readonly learner?: boolean;
  readonly marks: readonly Mark[];
}

export type Verdict =
  | { readonly type: 'equal' }
  /** The replicas in `ids` have a different hash than a majority of all voters. */
  | { readonly type: 'differ'; readonly ids: readonly number[]; readonly index: number; readonly revision: number }
  /** The replicas differ, and no hash has a majority of all voters. */
  | { readonly type: 'undecided'; readonly ids: readonly number[]; readonly index: number; readonly revision: number };

/**
 * `voters` is the total number of voters, including those that did not respond. The verdict is based on the highest log
 * index at which hashes differ.
 */
export function compareHashes(replicas: readonly ReplicaMarks[], voters: number): Verdict {
  const quorum = Math.floor(voters / 2) + 1;
  const votes = (ids: readonly number[]) => replicas.filter(({ id, learner }) => !learner && ids.includes(id)).length;
  const byIndex = new Map<number, Map<string, number[]>>();
  for (const { id, marks } of replicas) {
    for (const { index, revision, hash } of marks) {
      // Compares the revision as well as the hash, because diverged replicas may differ in either.
      const text = `${revision} ${hash}`;
      const groups = byIndex.get(index) ?? new Map<string, number[]>();
      groups.set(text, [...(groups.get(text) ?? []), id]);
      byIndex.set(index, groups);
    }
  }
  for (const [index, groups] of [...byIndex].sort(([a], [b]) => b - a)) {
    if (groups.size < 2) continue;
    const [largest, ...others] = [...groups].sort(([, a], [, b]) => votes(b) - votes(a));
    const revision = Number(largest![0].split(' ')[0]);
    if (votes(largest![1]) >= quorum)
      return { type: 'differ', ids: others.flatMap(([, ids]) => ids).sort((a, b) => a - b), index, revision };
    const ids = [...groups.values()].flat().sort((a, b) => a - b);
    return { type: 'undecided', ids, index, revision };
  }
  return { type: 'equal' };
}
