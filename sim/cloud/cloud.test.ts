/** TRIMAST_CLOUD_SEEDS sets the number of seeds. TRIMAST_SEED replays one seed. */
import { expect, test } from 'vitest';
import { type CloudRun, runCloud } from './run.ts';

const seeds = Number(process.env.TRIMAST_CLOUD_SEEDS ?? 100);
const only = process.env.TRIMAST_SEED;

test(`${seeds} seeds of an unreliable cloud: no Node of an existing machine is deleted, no route or load balancer leaks, and API and cloud converge`, async () => {
  const runs: CloudRun[] = [];
  const numbers = only ? [Number(only)] : Array.from({ length: seeds }, (_, index) => index + 1);
  for (const seed of numbers) runs.push(await runCloud(seed));
  expect(runs.filter(({ findings }) => findings.length > 0)).toEqual([]);
  if (only) return;
  const sum = (key: 'removedNodes' | 'removedBalancers' | 'faults') => runs.reduce((total, run) => total + run[key], 0);
  // Checks that the runs removed nodes and load balancers and injected faults, because otherwise they prove nothing.
  expect(sum('removedNodes')).toBeGreaterThan(seeds);
  expect(sum('removedBalancers')).toBeGreaterThan(seeds);
  expect(sum('faults')).toBeGreaterThan(5 * seeds);
}, 1_800_000);
