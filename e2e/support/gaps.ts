/**
 * Explains gaps in which no write was acknowledged, using the client's pending calls and the members' logs. With
 * `TRIMAST_TELL_GAPS=N`, tests that measure gaps print the N longest.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** One attempt of a call. Times come from `performance.now()`. */
export interface Call {
  readonly what: string;
  readonly beganMs: number;
  endedMs: number;
  failure?: string;
}

export interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Log lines from this long before a gap are included, because they may show its cause. */
const beforeMs = 200;
const maxTextLength = 200;

/** Returns the gaps between acknowledgments, longest first. */
export function gapsOf(acknowledgedAtMs: readonly number[]): Gap[] {
  const sorted = acknowledgedAtMs.toSorted((a, b) => a - b);
  const gaps = sorted.slice(1).map((toMs, position) => ({ fromMs: sorted[position]!, toMs }));
  return gaps.sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
}

export function longestGapMs(acknowledgedAtMs: readonly number[]): number {
  const [longest] = gapsOf(acknowledgedAtMs);
  return longest ? longest.toMs - longest.fromMs : 0;
}

/** Runs `call` and records its start, end and failure. */
export async function noted<T>(calls: Call[], what: string, call: () => Promise<T>): Promise<T> {
  const one: Call = { what, beganMs: performance.now(), endedMs: Number.POSITIVE_INFINITY };
  calls.push(one);
  try {
    return await call();
  } catch (error) {
    one.failure = (error as Error).message;
    throw error;
  } finally {
    one.endedMs = performance.now();
  }
}

/** Prints the longest gaps, as many as TRIMAST_TELL_GAPS requests. `logsDir` is the cluster's log directory. */
export function tellGaps(
  { acknowledgedAtMs, calls }: { readonly acknowledgedAtMs: readonly number[]; readonly calls: readonly Call[] },
  logsDir: string,
): void {
  const count = Number(process.env.TRIMAST_TELL_GAPS ?? 0);
  for (const gap of gapsOf(acknowledgedAtMs).slice(0, count)) console.log(storyOf(gap, calls, logsDir));
}

function storyOf({ fromMs, toMs }: Gap, calls: readonly Call[], logsDir: string): string {
  const lines = [...callsIn({ fromMs, toMs }, calls), ...logLinesIn({ fromMs: fromMs - beforeMs, toMs }, logsDir)];
  const told = lines.sort((a, b) => a.atMs - b.atMs).map(({ atMs, text }) => `${sign(atMs - fromMs)} ${text}`);
  return [`no write was acknowledged for ${Math.round(toMs - fromMs)} ms:`, ...told].join('\n');
}

const sign = (ms: number) => `${ms < 0 ? '' : '+'}${Math.round(ms)}`.padStart(6);

interface Line {
  readonly atMs: number;
  readonly text: string;
}

function callsIn({ fromMs, toMs }: Gap, calls: readonly Call[]): Line[] {
  return calls
    .filter(({ beganMs, endedMs }) => beganMs <= toMs && endedMs >= fromMs)
    .map(({ what, beganMs, endedMs, failure }) => {
      const tookMs = Math.round(endedMs - beganMs);
      return {
        atMs: endedMs,
        text: `  ${what} took ${tookMs} ms${failure ? `: ${failure}`.slice(0, maxTextLength) : ''}`,
      };
    });
}

function logLinesIn({ fromMs, toMs }: Gap, logsDir: string): Line[] {
  const lines: Line[] = [];
  for (const file of readdirSync(logsDir)) {
    for (const line of readFileSync(join(logsDir, file), 'utf8').split('\n')) {
      // Skips lines that are not Trimast's JSON log records, such as containerd's.
      if (!line.startsWith('{"level":')) continue;
      const { level, time, component, msg, ...more } = JSON.parse(line) as Record<string, unknown>;
      const atMs = Number(time) - performance.timeOrigin;
      if (atMs < fromMs || atMs > toMs) continue;
      lines.push({ atMs, text: `${component}: ${msg} ${JSON.stringify(more)}`.slice(0, maxTextLength) });
    }
  }
  return lines;
}
