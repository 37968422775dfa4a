import type { Prng } from '../../src/lib/prng.ts';

/** Feeds one generated case to a parser and returns a label for the outcome. Any exception is a finding. */
export type Target = (prng: Prng) => string | Promise<string>;

export const parserNames = ['http2', 'spdy', 'msgpack', 'bgp', 'protobuf'] as const;
export type ParserName = (typeof parserNames)[number];

export interface Job {
  /** URL of a module that exports a {@link Target} as `target`. */
  readonly module: string;
  /** The seed of the first case. It is incremented for each further case. */
  readonly seed: number;
  readonly maxCases: number;
  readonly durationMs: number;
  /** The limit of the JavaScript heap. The whole process may use twice as much. */
  readonly maxMemoryMib: number;
  /** The limit on memory growth since the first case, measured after garbage collection. */
  readonly maxGrowthMib: number;
  /** A case that takes longer counts as a hang. */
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
