import { describe, expect, it } from 'vitest';
import { Ring } from '../../network/neighbours.ts';
import { cutOff, type Doubt, suspects } from './judge.ts';

const ring = new Ring(['a', 'b', 'c', 'd']);
const doubt = (reporters: string[], more: Partial<Doubt> = {}): Doubt => ({
  reporters: new Set(reporters),
  ageMs: 300,
  isMissed: true,
  heardMs: 1_500,
  ...more,
});
const judge = (doubts: Record<string, Doubt>, of = ring) => suspects(new Map(Object.entries(doubts)), of, 2_500);

describe('a node is suspect', () => {
  it('when two of the nodes that watch it and this master cannot reach it', () => {
    expect(judge({ a: doubt(['b', 'c']) })).toEqual(['a']);
    expect(judge({ a: doubt(['b']) })).toEqual([]);
    expect(judge({ a: doubt([]) })).toEqual([]);
    expect(judge({ a: doubt(['b', 'c'], { isMissed: false }) })).toEqual([]);
  });

  it('when its only watcher, or its only reachable watcher, reports it', () => {
    const two = new Ring(['a', 'b']);
    expect(judge({ a: doubt(['b']) }, two)).toEqual(['a']);
    const three = new Ring(['a', 'b', 'c']);
    expect(judge({ a: doubt(['c']) }, three)).toEqual([]);
    expect(judge({ a: doubt(['c']), b: doubt(['c']) }, three)).toEqual(['a', 'b']);
  });

  it('only if the reports come from the nodes that watch it', () => {
    const many = new Ring(Array.from({ length: 20 }, (_, i) => `n${i}`));
    const watchers = many.watchersOf('n7');
    const strangers = Array.from({ length: 20 }, (_, i) => `n${i}`).filter((name) => !watchers.includes(name));
    expect(judge({ n7: doubt(strangers) }, many)).toEqual([]);
    expect(judge({ n7: doubt(watchers) }, many)).toEqual(['n7']);
  });

  it('unless this master heard from it after the first report and its next heartbeat is not overdue', () => {
    expect(judge({ a: doubt(['b', 'c'], { ageMs: 5_000, heardMs: 1_000 }) })).toEqual([]);
    expect(judge({ a: doubt(['b', 'c'], { ageMs: 5_000, heardMs: 2_600 }) })).toEqual(['a']);
    expect(judge({ a: doubt(['b', 'c'], { heardMs: -1 }) })).toEqual(['a']);
  });
});

describe('a node is cut off', () => {
  const judged = (reporters: Record<string, string[]>, of: Ring) =>
    [...cutOff(new Map(Object.entries(reporters).map(([name, saying]) => [name, new Set(saying)])), of)].sort();

  it('when it is on the smaller side of a network partition', () => {
    const three = new Ring(['a', 'b', 'c']);
    expect(judged({ a: ['b', 'c'], b: ['a'], c: ['a'] }, three)).toEqual(['a']);
    expect(judged({ a: ['b'], b: ['a'] }, three)).toEqual([]);
  });

  it('when a two-node cluster is partitioned, and so is the other node', () => {
    expect(judged({ a: ['b'], b: ['a'] }, new Ring(['a', 'b']))).toEqual(['a', 'b']);
  });
});
