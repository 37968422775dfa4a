import { describe, expect, test } from 'vitest';
import { compareHashes, type ReplicaMarks } from './compare-hashes.ts';

const replica = (id: number, ...hashes: (string | undefined)[]): ReplicaMarks => ({
  id,
  marks: hashes.flatMap((hash, at) => (hash === undefined ? [] : [{ index: at + 10, revision: at + 5, hash }])),
});

describe('compareHashes', () => {
  test('reports equal if the hashes match at every log index that the replicas share', () => {
    expect(compareHashes([replica(1, 'a', 'b'), replica(2, 'a', 'b', 'c'), replica(3, undefined, 'b')], 3)).toEqual({
      type: 'equal',
    });
    expect(compareHashes([replica(1, 'a')], 3)).toEqual({ type: 'equal' });
  });

  test('names the replicas in the minority', () => {
    expect(compareHashes([replica(1, 'a', 'x'), replica(2, 'a', 'b'), replica(3, 'a', 'b')], 3)).toEqual({
      type: 'differ',
      ids: [1],
      index: 11,
      revision: 6,
    });
  });

  test('requires a majority of all voters, not only of those that responded', () => {
    expect(compareHashes([replica(1, 'a'), replica(2, 'b')], 3)).toMatchObject({ type: 'undecided', ids: [1, 2] });
    expect(compareHashes([replica(1, 'a'), replica(2, 'b'), replica(3, 'b')], 5)).toMatchObject({ type: 'undecided' });
    expect(compareHashes([replica(1, 'a'), replica(2, 'b')], 2)).toMatchObject({ type: 'undecided' });
  });

  test('names several differing replicas, even if they also differ from each other', () => {
    const all = [replica(1, 'a'), replica(2, 'b'), replica(3, 'c'), replica(4, 'b'), replica(5, 'b')];
    expect(compareHashes(all, 5)).toMatchObject({ type: 'differ', ids: [1, 3] });
  });
});

test('does not count learners toward a majority', () => {
  const at = (id: number, hash: string, learner = false) => ({ id, learner, marks: [{ index: 5, revision: 3, hash }] });
  expect(compareHashes([at(2, 'b', true), at(3, 'b', true), at(1, 'a')], 1)).toMatchObject({ ids: [2, 3] });
  expect(compareHashes([at(1, 'a'), at(2, 'b'), at(3, 'b', true)], 2).type).toBe('undecided');
});
