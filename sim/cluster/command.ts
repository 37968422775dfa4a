/** Implements `trimast sim --cluster`. Each exported function returns the exit code. */
import type { Mutant } from './mutants/mutant.ts';
import { ClusterThread, inThreads } from './runner.ts';
import type { RunResult } from './world.ts';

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

export async function runCluster(
  seeds: readonly number[],
  failFast: boolean,
  { threads, stormMs }: ClusterOptions,
): Promise<number> {
  const totals = new Map<string, number>();
  let [ran, failed] = [0, 0];
  await inThreads(seeds, { threads, mutants: [] }, async (thread, seed) => {
    const result = await thread.run({ seed, stormMs });
    ran++;
    for (const [name, count] of Object.entries(result.counts)) totals.set(name, (totals.get(name) ?? 0) + count);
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
  console.log(`  ${[...totals].map(([name, count]) => `${name} ${count}`).join(', ')}`);
  if (totals.get('requests')) return failed === 0 ? 0 : 1;
  console.log('INVALID: the cluster served no request');
  return 1;
}

export async function replayCluster(
  seed: number,
  lines: number,
  mutant: Mutant | undefined,
  { stormMs }: ClusterOptions,
): Promise<number> {
  await using thread = new ClusterThread(mutant ? [mutant] : []);
  const { trace, ...result } = await thread.run({ seed, stormMs, mutant: mutant?.name, trace: true });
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
  let found = 0;
  await inThreads(wanted, { threads, mutants: wanted }, async (thread, mutant) => {
    const result = await thread.hunt(mutant, seeds);
    if (result) found++;
    const outcome = result ? `found by seed ${result.seed} (${result.failure})` : `SURVIVED ${seeds.length} seeds`;
    console.log(`${mutant.name}: ${outcome}`);
    return true;
  });
  console.log(`${found} of ${wanted.length} found; ${cpuSeconds().toFixed(0)} s of CPU`);
  return found === wanted.length ? 0 : 1;
}
