import type { Prng } from '../../src/lib/prng.ts';

/** Feeds one generated case to a parser and names the outcome. Whatever it throws is a finding. */
export type Target = (prng: Prng) => string | Promise<string>;

export const parserNames = ['http2', 'spdy', 'msgpack', 'bgp', 'protobuf'] as const;
export type ParserName = (typeof parserNames)[number];

export interface Job {
  /** URL of a module that exports a {@link Target} as `target`. */
  readonly module: string;
  /** Of the first case. Each further case has the next one. */
  readonly seed: number;
  readonly maxCases: number;
  readonly durationMs: number;
  /** Of the JavaScript heap. The whole process may take twice as much. */
  readonly maxMemoryMib: number;
  /** How much more memory may stay in use after garbage collection than after the first case. */
  readonly maxGrowthMib: number;
  /** A case that takes longer hangs. */
  readonly hangMs: number;
}

export interface Finding {
  readonly kind: 'crash' | 'hang' | 'memory' | 'growth';
  readonly seed: number;
  readonly detail: string;
}

export interface Report {
  cases: number;
  outcomes: Record<string, number>;
  growthMib: number;
  findings: Finding[];
}
