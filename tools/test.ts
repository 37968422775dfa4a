/**
 * `./trimast test`: runs the static checks, the unit tests and the end-to-end tests, in that order. A failed check ends
 * the run. The last line of a run is `N passed, N failed, N skipped`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { allowedSkips } from './test/allowed-skips.ts';
import { findTestFiles, isPure, root } from './test/files.ts';
import { installTestTools } from './test/install-tools.ts';
import { emptyResult, type FileResult, summarize } from './test/results.ts';
import { runVitest } from './test/run-vitest.ts';

const usage = `usage: trimast test [--unit | --e2e] [--full] [FILTER...]
  --unit  only the checks and the unit tests (no root needed)
  --e2e   only the end-to-end tests
  --full  also the long tests (*.full.e2e.ts), after installing their tools
  FILTER  only files whose path contains FILTER; the checks are left out`;
const resultsFile = join(root, 'node_modules/.cache/test-results.json');

function main(args: readonly string[]): number {
  const unknown = args.find((arg) => arg.startsWith('-') && !['--unit', '--e2e', '--full'].includes(arg));
  if (unknown) {
    console.error(`unknown option ${unknown}\n${usage}`);
    return 2;
  }
  if (args.includes('--full')) process.env.TRIMAST_FULL = '1';
  const results = run(args);
  mkdirSync(dirname(resultsFile), { recursive: true });
  writeFileSync(resultsFile, JSON.stringify(results, undefined, 2));
  const { details, counts, ok } = summarize(results, allowedSkips, process.env.CI === 'true');
  console.log(details);
  console.log(
    `\nThe run took ${Math.round(process.uptime())} s; results per file are in ${relative(root, resultsFile)}`,
  );
  console.log(counts);
  return ok ? 0 : 1;
}

function run(args: readonly string[]): FileResult[] {
  const full = process.env.TRIMAST_FULL === '1';
  const filters = args.filter((arg) => !arg.startsWith('-'));
  const found = findTestFiles(filters);
  const unit = args.includes('--e2e') ? [] : found.unit;
  const e2e = args.includes('--unit') ? [] : [...found.e2e, ...(full ? found.long : [])];
  if (!full && !args.includes('--unit') && found.long.length > 0) {
    console.log(`Skipping ${found.long.length} long end-to-end files, which run only with --full.`);
  }
  if (unit.length + e2e.length === 0) {
    return [{ ...emptyResult('selection'), failures: [`no test file matches: ${args.join(' ')}`] }];
  }
  const results: FileResult[] = [];
  if (unit.length > 0 && filters.length === 0) {
    const checks = runChecks();
    results.push(checks);
    if (checks.failures.length > 0) return results;
  }
  if (e2e.length > 0 || full) installTestTools(full);
  const pure = unit.filter((file) => isPure(file, readFileSync(join(root, file), 'utf8')));
  const isolated = unit.filter((file) => !pure.includes(file));
  return [
    ...results,
    ...runVitest('Pure unit tests', ['--project=unit', '--no-isolate'], pure),
    ...runVitest('Unit tests with I/O, and simulators', ['--project=unit'], isolated),
    ...runVitest('End-to-end tests', ['--project=e2e'], e2e),
  ];
}

function runChecks(): FileResult {
  console.log('\n== Checks');
  const startedMs = performance.now();
  const file = 'tools/check.ts';
  const { stdout, stderr, status } = spawnSync(process.execPath, [file], { cwd: root, encoding: 'utf8' });
  process.stdout.write(stdout + stderr);
  const named = (verdict: string) =>
    [...stdout.matchAll(new RegExp(`^ {2}${verdict} +(.*)$`, 'gm'))].map((match) => match[1]!);
  return {
    file,
    durationMs: performance.now() - startedMs,
    passed: named('ok').length,
    skipped: named('skipped'),
    failures: status === 0 ? [] : [`${file}: no test was run, because checks failed: ${named('FAILED').join(', ')}`],
  };
}

process.exitCode = main(process.argv.slice(2));
