import { expect, test } from 'vitest';
import { type Mistakes, runSeed } from './run.ts';

/** Set TRIMAST_LEASE_SEEDS=5000 to run more seeds. */
const seeds = Number(process.env.TRIMAST_LEASE_SEEDS ?? 60);

test(`seeds 1 to ${seeds}: a volume is never mounted on two nodes, and moves from a lost node within a minute`, () => {
  let mounts = 0;
  for (let seed = 1; seed <= seeds; seed++) mounts += runSeed(seed).mounts;
  expect(mounts).toBeGreaterThan(2 * seeds);
}, 3_600_000);

test('running a seed twice gives the same result', () => {
  expect(runSeed(7)).toEqual(runSeed(7));
});

/** Each injected bug, with the first of the 1,000 seeds that are searched for a run that detects it. */
const mistakes: [keyof Mistakes, number][] = [
  ['hasNoMargin', 785],
  ['countsFromAnswer', 28],
  ['readsAtOnce', 191],
];

test.each(mistakes)(
  'the model detects the injected bug %s',
  (mistake, first) => {
    const search = () => {
      for (let seed = first; seed < first + 1_000; seed++) runSeed(seed, { [mistake]: true });
    };
    expect(search).toThrow(/mounts what . and . have/);
  },
  600_000,
);
