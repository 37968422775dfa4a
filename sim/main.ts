/**
 * The simulator's command line; see docs/internals/simulator.md. It exits with 1 if a seed failed, a mutant survived or
 * the run proves nothing, and with 2 for invalid arguments.
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { huntClusterMutants, replayCluster, runCluster } from './cluster/command.ts';
import { mutants as clusterMutants } from './cluster/mutants/index.ts';
import { runGrid } from './grid.ts';
import { mutants } from './mutants/index.ts';
import { hunt, huntAll, maxMutantSeeds, runSeeds } from './runner.ts';
import type { RunResult } from './world.ts';

const usage = `usage: trimast sim [--seeds N] [--first S] [--fail-fast]   run N seeds (default 100) from S (default 1) on
       trimast sim --replay S [--lines N]             run one seed and tell its story (the last N lines, default 60)
       trimast sim --mutants [NAME...]                hunt known mistakes, each in a copy of the product that has only it
       trimast sim --grid [--seeds N]                 failover and ten steady minutes for each disk and link latency
       trimast sim --canary [--seeds N]               run with all checks removed: must be reported as invalid
       trimast sim --cluster [--seeds N] [--first S] [--fail-fast] [--minutes M] [--threads T]
                                                      simulate the whole cluster, with M minutes of faults per seed
       trimast sim --cluster --replay S [--lines N] [--mutants NAME]
                                                      run one seed and print the end of its trace
       trimast sim --cluster --mutants [NAME...] [--first S] [--max-seeds N] [--threads T]
                                                      report a seed that finds each known mistake`;
const options = {
  seeds: { type: 'string' },
  first: { type: 'string' },
  replay: { type: 'string' },
  lines: { type: 'string' },
  'fail-fast': { type: 'boolean' },
  mutants: { type: 'boolean' },
  'max-seeds': { type: 'string' },
  grid: { type: 'boolean' },
  canary: { type: 'boolean' },
  cluster: { type: 'boolean' },
  minutes: { type: 'string' },
  threads: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
} as const;
/** The number of seeds for the self-test. Few are needed, because almost every seed detects its mutant. */
const selfTestSeeds = 5;
/** The maximum number of failed seeds whose trace is printed. */
const maxStories = 3;
const totalKeys = [
  'events',
  'elections',
  'committed',
  'operations',
  'reads',
  'watched',
  'crashes',
  'undecided',
] as const;

function readFlags() {
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    console.error(`sim: ${(error as Error).message}\n${usage}`);
    return process.exit(2);
  }
}

function wholeNumber(name: string, text: string | undefined, fallback: number): number {
  if (text === undefined) return fallback;
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 0) return value;
  console.error(`sim: --${name} wants a whole number, not "${text}"\n${usage}`);
  return process.exit(2);
}

function tell({ seed, failure, story }: RunResult, lines: number): void {
  for (const line of story.slice(story.length - lines)) console.log(`  ${line.slice(0, 300)}`);
  console.log(`seed ${seed} FAILED: ${failure}\n  replay: ./trimast sim --replay ${seed}`);
}

async function runMany(first: number, count: number, failFast: boolean, blind: boolean): Promise<number> {
  const totals = Object.fromEntries(totalKeys.map((key) => [key, 0])) as Record<(typeof totalKeys)[number], number>;
  const failed: number[] = [];
  const startedMs = performance.now();
  const startedCpu = process.cpuUsage();
  await runSeeds({
    seeds: Array.from({ length: count }, (_, position) => first + position),
    options: { blind },
    stopAtFailure: failFast,
    onResult: (result) => {
      for (const key of totalKeys) totals[key] += result[key];
      if (result.failure === undefined) return;
      failed.push(result.seed);
      tell(result, Math.min(result.story.length, failed.length <= maxStories ? 40 : 0));
    },
  });
  const seconds = (performance.now() - startedMs) / 1_000;
  const { user, system } = process.cpuUsage(startedCpu);
  console.log(
    `seeds ${first} to ${first + count - 1}: ${failed.length} failed; ${seconds.toFixed(1)} s, ` +
      `${(count / ((user + system) / 1e6)).toFixed(1)} seeds per second of one core`,
  );
  console.log(`  ${totalKeys.map((key) => `${key} ${totals[key]}`).join(', ')}`);
  // A run is invalid if it had no operation, no election or no watch event, or if its checks do not work.
  if (totals.operations === 0 || totals.elections === 0 || totals.watched === 0) {
    console.log('INVALID: nothing was acknowledged, elected or watched');
    return 1;
  }
  return (await selfTest(blind)) && failed.length === 0 ? 0 : 1;
}

/** Returns whether the checks detect a known bug. If they do not, the run is invalid. */
async function selfTest(blind: boolean): Promise<boolean> {
  const known = mutants.find(({ name }) => name === 'entries-not-synced')!;
  const { foundAfter, tried } = await hunt(known, selfTestSeeds, { blind });
  if (foundAfter !== undefined) {
    console.log(`self-test: the known mistake "${known.name}" was found after ${foundAfter} seeds`);
    return true;
  }
  console.log(
    `INVALID: the known mistake "${known.name}" was not found in ${tried} seeds, so the checks do not work and this run proves nothing`,
  );
  return false;
}

async function replay(seed: number, lines: number): Promise<number> {
  const results: RunResult[] = [];
  await runSeeds({ seeds: [seed], options: { trace: true }, onResult: (result) => results.push(result) });
  const { story, ...rest } = results[0]!;
  if (rest.failure !== undefined) tell(results[0]!, Math.min(lines, story.length));
  else for (const line of story.slice(-lines)) console.log(`  ${line}`);
  console.log(JSON.stringify(rest));
  return rest.failure === undefined ? 0 : 1;
}

async function huntMutants(names: readonly string[], maxSeeds: number): Promise<number> {
  const wanted = mutants.filter(({ name }) => names.length === 0 || names.includes(name));
  const unknown = names.filter((name) => !mutants.some((mutant) => mutant.name === name));
  if (unknown.length > 0) {
    console.error(`sim: no mutant is called ${unknown.map((name) => `"${name}"`).join(', ')}`);
    return 2;
  }
  const startedMs = performance.now();
  const hunts = await huntAll(wanted, maxSeeds, ({ mutant, foundAfter, tried, failure }) =>
    console.log(
      foundAfter === undefined
        ? `${mutant.name}: SURVIVED ${tried} seeds (${mutant.why})`
        : `${mutant.name}: found after ${foundAfter} seeds (${failure!.split('\n')[0]!.slice(0, 140)})`,
    ),
  );
  const found = hunts.flatMap(({ foundAfter }) => foundAfter ?? []).sort((a, b) => a - b);
  const median = found[Math.floor((found.length - 1) / 2)] ?? 0;
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(0);
  console.log(
    `${found.length} of ${wanted.length} found; median ${median} seeds, most ${found.at(-1) ?? 0}; ${seconds} s`,
  );
  return found.length === wanted.length ? 0 : 1;
}

function refuse(problem: string): number {
  console.error(`sim: ${problem}\n${usage}`);
  return 2;
}

async function cluster({ values, positionals }: ReturnType<typeof readFlags>): Promise<number> {
  const number = (
    name: 'first' | 'seeds' | 'max-seeds' | 'lines' | 'replay' | 'threads' | 'minutes',
    fallback: number,
  ) => wholeNumber(name, values[name], fallback);
  const seeds = (count: number) => Array.from({ length: count }, (_, position) => number('first', 1) + position);
  const unknown = positionals.find((name) => !values.mutants || !clusterMutants.some((one) => one.name === name));
  if (unknown !== undefined) return refuse(`"${unknown}" is not a mutant of the cluster, or --mutants is missing`);
  if (values.grid || values.canary) return refuse('--grid and --canary do not apply to --cluster');
  const named = clusterMutants.filter(({ name }) => positionals.includes(name));
  const options = {
    threads: Math.max(1, number('threads', availableParallelism())),
    stormMs: values.minutes === undefined ? undefined : number('minutes', 0) * 60_000,
  };
  if (values.replay !== undefined) {
    if (values.mutants && named.length !== 1) return refuse('--replay takes exactly one mutant');
    return replayCluster(number('replay', 0), number('lines', 60), named[0], options);
  }
  if (!values.mutants) return runCluster(seeds(number('seeds', 100)), values['fail-fast'] ?? false, options);
  const wanted = named.length > 0 ? named : clusterMutants;
  return huntClusterMutants(wanted, seeds(number('max-seeds', maxMutantSeeds)), options);
}

async function main(): Promise<number> {
  const { values, positionals } = readFlags();
  if (values.help) {
    console.log(usage);
    return 0;
  }
  if (values.cluster) return cluster({ values, positionals });
  if (values.minutes !== undefined || values.threads !== undefined)
    return refuse('--minutes and --threads need --cluster');
  if (values.mutants) return huntMutants(positionals, wholeNumber('max-seeds', values['max-seeds'], maxMutantSeeds));
  if (positionals.length > 0) {
    console.error(`sim: unexpected "${positionals[0]}"\n${usage}`);
    return 2;
  }
  if (values.replay !== undefined)
    return replay(wholeNumber('replay', values.replay, 0), wholeNumber('lines', values.lines, 60));
  const first = wholeNumber('first', values.first, 1);
  const count = wholeNumber('seeds', values.seeds, 100);
  if (values.grid) return (await runGrid(count, 600_000, console.log)).length === 0 ? 0 : 1;
  return runMany(first, count, values['fail-fast'] ?? false, values.canary ?? false);
}

process.exitCode = await main();
