/**
 * Measures the failover time of a three-member cluster for each combination of the disk and link latencies in
 * lasting.ts.
 */
import { failoverLimitMs, fsyncsMs, type Lasting, roundTripsMs } from './lasting.ts';
import { SimulationThread } from './runner.ts';

/**
 * For each combination of latencies, runs `seeds` leader kills, `seeds` leader freezes and one long steady run. Prints
 * one line per combination, and returns the failures.
 */
export async function runGrid(seeds: number, steadyMs: number, print: (line: string) => void): Promise<string[]> {
  const thread = new SimulationThread();
  const failures: string[] = [];
  const run = async (lasting: Lasting, count: number): Promise<string> => {
    const numbers = Array.from({ length: count }, (_, position) => position + 1);
    const results = await thread.run({ seeds: numbers, options: { lasting }, stopAtFailure: true });
    const { seed, failure, story } = results.at(-1)!;
    if (failure !== undefined) {
      failures.push(`${JSON.stringify(lasting)}, seed ${seed}: ${failure}`);
      print(story.slice(-20).join('\n'));
      return 'FAILED';
    }
    const outagesMs = results.map(({ outageMs }) => Math.round(outageMs!)).sort((a, b) => a - b);
    return count === 1 ? 'ok' : `median ${outagesMs[count >> 1]} ms, longest ${outagesMs.at(-1)} ms`;
  };
  try {
    for (const fsyncMs of fsyncsMs)
      for (const roundTripMs of roundTripsMs) {
        const cell = { replicas: 3, disks: 'equal', fsyncMs, roundTripMs, steadyMs: 1_000 } as const;
        const killed = await run({ ...cell, strike: 'kill' }, Math.max(1, seeds));
        const frozen = await run({ ...cell, strike: 'freeze' }, Math.max(1, seeds));
        const steady = await run({ ...cell, strike: 'kill', steadyMs }, 1);
        print(
          `fsync ${fsyncMs} ms, round trip ${roundTripMs} ms, limit ${failoverLimitMs(cell)} ms: ` +
            `killed ${killed}; frozen ${frozen}; steady ${steady}`,
        );
      }
  } finally {
    await thread.end();
  }
  return failures;
}
