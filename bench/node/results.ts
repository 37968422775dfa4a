/** Computes quantiles for benchmarks, and can save a benchmark's latest result in `results/node.json`. */
import { existsSync, readFileSync } from 'node:fs';
import { writeResults } from '../write-results.ts';

const file = new URL('../results/node.json', import.meta.url);

export interface Quantiles {
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly max: number;
}

/** Uses the nearest-rank method, and rounds to one decimal place. */
export function quantiles(values: readonly number[]): Quantiles {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (part: number) => {
    const value = sorted[Math.max(0, Math.ceil(sorted.length * part) - 1)] ?? Number.NaN;
    return Math.round(value * 10) / 10;
  };
  return { p50: at(0.5), p90: at(0.9), p99: at(0.99), max: at(1) };
}

/** Saves the result only if TRIMAST_KEEP=1. */
export function save(name: string, result: object): void {
  if (process.env.TRIMAST_KEEP !== '1') return;
  const known = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Record<string, object>) : {};
  known[name] = { date: new Date().toISOString(), ...result };
  writeResults('node.json', known);
}
