/** Runs one tier of test files in a vitest process. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './files.ts';
import { emptyResult, type FileResult } from './results.ts';

/**
 * Runs the files and returns their results. A file without a result counts as a failure, and so does an exit code that
 * no result explains.
 */
export function runVitest(title: string, options: readonly string[], files: readonly string[]): FileResult[] {
  if (files.length === 0) return [];
  console.log(`\n== ${title}: ${files.length} files, starting at ${Math.round(process.uptime())} s`);
  const directory = mkdtempSync(join(tmpdir(), 'trimast-test-'));
  try {
    const report = join(directory, 'results.jsonl');
    writeFileSync(report, '');
    const vitest = join(root, 'node_modules/vitest/vitest.mjs');
    const reporter = `--reporter=${join(import.meta.dirname, 'reporter.ts')}`;
    const { status, signal } = spawnSync(process.execPath, [vitest, 'run', ...files, reporter, ...options], {
      cwd: root,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, FORCE_COLOR: '0', TRIMAST_TEST_RESULTS: report },
    });
    const lines = readFileSync(report, 'utf8').split('\n').filter(Boolean);
    const results = lines.map((line) => JSON.parse(line) as FileResult);
    for (const file of files) {
      if (results.some((result) => result.file === file)) continue;
      results.push({ ...emptyResult(file), failures: [`${file} did not finish`] });
    }
    if (status !== 0 && results.every(({ failures }) => failures.length === 0)) {
      results.push({ ...emptyResult(title), failures: [`${title}: vitest exited with ${status ?? signal}`] });
    }
    return results;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
