import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { runGrid } from './grid.ts';
import { mutants } from './mutants/index.ts';
import { hunt, runSeeds } from './runner.ts';
import { applyPatches } from './runtime/hooks.ts';
import foundSeeds from './seeds.json' with { type: 'json' };
import type { RunResult } from './world.ts';

async function run(seeds: readonly number[], options = {}): Promise<RunResult[]> {
  const results: RunResult[] = [];
  await runSeeds({ seeds, options, onResult: (result) => results.push(result) });
  return results.sort((a, b) => a.seed - b.seed);
}
const failures = (results: readonly RunResult[]) =>
  results.flatMap(({ seed, failure }) => (failure ? [`${seed}: ${failure}`] : []));

test('seeds 1 to 200 and the regression seeds keep every invariant, make progress and converge', async () => {
  const seeds = [...Array.from({ length: 200 }, (_, position) => position + 1), ...foundSeeds.map(({ seed }) => seed)];
  const results = await run(seeds);
  expect(failures(results)).toEqual([]);
  const sum = (key: 'operations' | 'crashes' | 'elections' | 'watched' | 'reads') =>
    results.reduce((total, result) => total + result[key], 0);
  // Checks that the runs had operations, crashes, elections, watch events and reads, because otherwise they prove
  // nothing.
  expect(sum('operations')).toBeGreaterThan(2_000);
  expect(sum('crashes')).toBeGreaterThan(170);
  expect(sum('elections')).toBeGreaterThan(200);
  expect(sum('watched')).toBeGreaterThan(1_350);
  expect(sum('reads')).toBeGreaterThan(340);
}, 240_000);

test('writes resume in time after the leader is killed or frozen, for each tested pair of disk and link latencies', async () => {
  expect(await runGrid(3, 10_000, () => {})).toEqual([]);
});

test('a seed gives the same run with and without tracing', async () => {
  const [one] = await run([7]);
  const [other] = await run([7], { trace: true });
  expect({ ...other, story: [] }).toEqual({ ...one, story: [] });
  expect(other!.story.length).toBeGreaterThan(5);
}, 60_000);

test.each(mutants)('mutant $name can be applied', ({ patches }) => {
  for (const patch of patches) {
    const source = readFileSync(new URL(`../src/${patch.file}`, import.meta.url), 'utf8');
    expect(applyPatches([patch], source)).not.toBe(source);
  }
});

test('detects a member that acknowledges unsynced entries, but only with the checks enabled', async () => {
  const mutant = mutants.find(({ name }) => name === 'entries-not-synced')!;
  expect((await hunt(mutant, 50, {}, 2)).failure).toMatch(/durability|promises/);
  expect((await hunt(mutant, 3, { blind: true })).failure).toBeUndefined();
}, 120_000);
