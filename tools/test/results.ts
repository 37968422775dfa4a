/** Turns the results of a run into its summary and verdict. */
import type { AllowedSkip } from './allowed-skips.ts';

export interface FileResult {
  readonly file: string;
  readonly durationMs: number;
  readonly passed: number;
  /** Full names of the skipped tests. */
  readonly skipped: readonly string[];
  /** One message per failure, with its location and then its cause. */
  readonly failures: readonly string[];
}

export interface Summary {
  readonly details: string;
  readonly counts: string;
  readonly ok: boolean;
}

const slowestFiles = 20;
const maxFailureLines = 8;

export function emptyResult(file: string): FileResult {
  return { file, durationMs: 0, passed: 0, skipped: [], failures: [] };
}

export function formatDuration(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1).padStart(6)} s`;
}

/** With `strict`, a skipped test that is not in `allowed` counts as failed, unless its file has another failure. */
export function summarize(results: readonly FileResult[], allowed: readonly AllowedSkip[], strict: boolean): Summary {
  const failures = results.flatMap((result) => result.failures);
  const skips: string[] = [];
  for (const result of results) {
    for (const name of result.skipped) {
      const entry = allowed.find(({ file, test }) => file === result.file && (test?.test(name) ?? true));
      // A failed hook skips the tests that depend on it; the hook is the failure to report.
      const reason =
        entry?.reason ?? (result.failures.length > 0 ? 'a hook or another test in this file failed' : undefined);
      const text = `${result.file} > ${name}\n    ${reason ?? 'UNEXPECTED skip: not in tools/test/allowed-skips.ts'}`;
      (reason === undefined && strict ? failures : skips).push(text);
    }
  }
  const slowest = results
    .toSorted((a, b) => b.durationMs - a.durationMs)
    .slice(0, slowestFiles)
    .map(({ file, durationMs }) => `${formatDuration(durationMs)}  ${file}`);
  const brief = failures.map((text) => text.split('\n').slice(0, maxFailureLines).join('\n'));
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  return {
    details: [...section('Slowest files', slowest), ...section('Skipped', skips), ...section('Failed', brief)].join(
      '\n',
    ),
    counts: `${passed} passed, ${failures.length} failed, ${skips.length} skipped`,
    ok: failures.length === 0 && passed > 0,
  };
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`\n== ${title}`, ...lines];
}
