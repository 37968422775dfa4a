/** Saves a benchmark's latest result in `results/node.json`. */
import { existsSync, readFileSync } from 'node:fs';
import { writeResults } from '../write-results.ts';

const file = new URL('../results/node.json', import.meta.url);

export { type Quantiles, quantiles } from '../measure/statistics.ts';

/** Saves the result only if TRIMAST_KEEP=1. */
export function save(name: string, result: object): void {
  if (process.env.TRIMAST_KEEP !== '1') return;
  const known = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Record<string, object>) : {};
  known[name] = { date: new Date().toISOString(), ...result };
  writeResults('node.json', known);
}
