import { readFileSync } from 'node:fs';
import { afterAll, describe, expect, test } from 'vitest';
import { applyPatches, type Patch } from '../runtime/hooks.ts';
import { mutants } from './mutants/index.ts';
import { patchOf } from './mutants/mutant.ts';
import { ClusterThread } from './runner.ts';
import { adaptations } from './runtime/hooks.ts';
import type { RunResult } from './world.ts';

const sourceOf = ({ file }: Patch) => readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');

test.each(adaptations)("the simulator's patch for $file can be applied", (patch) => {
  expect(applyPatches([patch], sourceOf(patch))).toContain(patch.replace);
});

test.each(mutants)('mutant $name can be applied', (mutant) => {
  const patch = patchOf(mutant);
  expect(applyPatches([patch], sourceOf(patch))).toContain(mutant.to);
});

describe('the simulated cluster', { timeout: 300_000 }, () => {
  const known = mutants.find(({ name }) => name === 'toleration-ignored')!;
  const thread = new ClusterThread([known]);
  afterAll(() => thread[Symbol.asyncDispose]());

  test('keeps every invariant in seeds 1 to 3, and gives the same result for seed 1 with and without tracing', async () => {
    const results: RunResult[] = [];
    for (const seed of [1, 2, 3]) results.push(await thread.run({ seed }));
    expect(results.flatMap(({ seed, failure }) => (failure ? `${seed}: ${failure}` : []))).toEqual([]);
    const sum = (name: keyof RunResult['counts']) => results.reduce((total, { counts }) => total + counts[name], 0);
    expect(sum('faults')).toBeGreaterThan(8);
    expect(sum('podStarts')).toBeGreaterThan(30);

    const replayed = await thread.run({ seed: 1, trace: true });
    expect({ ...replayed, trace: [] }).toEqual(results[0]);
    expect(replayed.trace.join('\n')).toMatch(/FAULT/);
  });

  test('violates an invariant within 50 seeds when a known bug is enabled', async () => {
    let found: RunResult | undefined;
    for (let seed = 1; seed <= 50 && !found; seed++) found = (await thread.hunt([known.name], seed)).get(known.name);
    expect(found?.failure).toMatch(/^toleration/);
  });
});
