/** Implements `trimast sim --cluster`. Each exported function returns the exit code. */
import type { Mutant } from './mutants/mutant.ts';
import { ClusterThread, inThreads } from './runner.ts';
import type { RunResult } from './world.ts';

/** A run of at least this many seeds is invalid without a successful eviction. */
const seedsThatMustEvict = 50;

export interface ClusterOptions {
  readonly threads: number;
  readonly stormMs: number | undefined;
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

function report({ seed, failure }: RunResult, flags = ''): void {
  console.log(`seed ${seed} FAILED: ${failure}\n  replay: ./trimast sim --cluster --replay ${seed}${flags}`);
}

function addTo(totals: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count);
}

const listed = (totals: Map<string, number>) => [...totals].map(([name, count]) => `${name} ${count}`).join(', ');

export async function runCluster(
  seeds: readonly number[],
  failFast: boolean,
  { threads, stormMs }: ClusterOptions,
): Promise<number> {
  const totals = new Map<string, number>();
  const actions = new Map<string, number>();
  let [ran, failed] = [0, 0];
  await inThreads(seeds, { threads, mutants: [] }, async (thread, seed) => {
    const result = await thread.run({ seed, stormMs });
    ran++;
    addTo(totals, result.counts);
    addTo(actions, result.actions);
    if (result.failure === undefined) return true;
    failed++;
    report(result, stormMs === undefined ? '' : ` --minutes ${stormMs / 60_000}`);
    return !failFast;
  });
  const perHour = (cpuSeconds() * 3_600) / (totals.get('simulatedS') ?? 0);
  console.log(
    `${ran} seeds from ${seeds[0]}: ${failed} failed; ` +
      `${(cpuSeconds() / ran).toFixed(2)} s of CPU per seed, ${perHour.toFixed(0)} s per simulated hour`,
  );
  console.log(`  ${listed(totals)}\n  successful user requests: ${listed(actions)}`);
  if (!totals.get('requests')) console.log('INVALID: the cluster served no request');
  else if (ran >= seedsThatMustEvict && !actions.get('evict pods')) console.log('INVALID: no eviction succeeded');
  else return failed === 0 ? 0 : 1;
  return 1;
}

export async function replayCluster(
  seed: number,
  lines: number,
  mutant: Mutant | undefined,
  { stormMs }: ClusterOptions,
): Promise<number> {
  await using thread = new ClusterThread(mutant ? [mutant] : []);
  const { trace, ...result } = await thread.run({ seed, stormMs, mutants: mutant ? [mutant.name] : [], trace: true });
  for (const line of trace.slice(Math.max(0, trace.length - lines))) console.log(line);
  console.log(result.failure === undefined ? `seed ${seed} passed` : `seed ${seed} FAILED: ${result.failure}`);
  console.log(`  digest ${result.digest}, ${JSON.stringify(result.counts)}`);
  return result.failure === undefined ? 0 : 1;
}

export async function huntClusterMutants(
  wanted: readonly Mutant[],
  seeds: readonly number[],
  { threads }: ClusterOptions,
): Promise<number> {
  const left = new Set(wanted.map(({ name }) => name));
  let isSound = true;
  await inThreads(seeds, { threads, mutants: wanted }, async (thread, seed) => {
    const found = await thread.hunt([...left], seed);
    if (found.size === 0) return left.size > 0;
    const plain = await thread.run({ seed });
    if (plain.failure !== undefined) {
      isSound = false;
      report(plain);
      return left.size > 0;
    }
    for (const [name, { failure = '' }] of found) {
      // A mutant counts as found only if it violates an invariant.
      if (/^(error|unhandled rejection):/.test(failure)) console.log(`${name}: crashes seed ${seed} (${failure})`);
      else if (left.delete(name)) console.log(`${name}: found by seed ${seed} (${failure})`);
    }
    return left.size > 0;
  });
  for (const name of left) console.log(`${name}: SURVIVED ${seeds.length} seeds`);
  console.log(`${wanted.length - left.size} of ${wanted.length} found; ${cpuSeconds().toFixed(0)} s of CPU`);
  return isSound && left.size === 0 ? 0 : 1;
}
