/**
 * `./trimast test`: every check and every test, one after the other, then what failed, by name and with the first lines
 * of its error, and one line `N passed, N failed[, N skipped]`.
 *
 *   --unit          only checks and unit tests (no root needed)
 *   --e2e [FILTER]  only end-to-end tests, of files whose name contains FILTER
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { installTestTools } from './install-test-tools.ts';

const root = resolve(import.meta.dirname, '..');

interface Counts {
  passed: number;
  failed: number;
  skipped: number;
  /** One text per failure: where, and the first lines of why. */
  failures: readonly string[];
}

/** What is used here of vitest's JSON report. */
interface Report {
  numPassedTests: number;
  numFailedTests: number;
  numPendingTests: number;
  testResults: readonly {
    name: string;
    status: string;
    message: string;
    assertionResults: readonly { fullName: string; status: string; failureMessages?: readonly string[] }[];
  }[];
}

const failureLines = 6;

function main(args: readonly string[]): number {
  if (args.includes('--full')) process.env.TRIMAST_FULL = '1';
  const onlyUnit = args.includes('--unit');
  const onlyE2e = args.includes('--e2e');
  const filter = args.filter((arg) => !arg.startsWith('--'));
  const startedMs = performance.now();
  const total = { passed: 0, failed: 0, skipped: 0 };
  const failures: string[] = [];
  const add = (counts: Counts) => {
    total.passed += counts.passed;
    total.failed += counts.failed;
    total.skipped += counts.skipped;
    failures.push(...counts.failures);
  };
  if (!onlyE2e) {
    heading('Checks');
    add(runChecks());
    heading('Unit tests and simulator');
    add(runVitest('unit', filter));
  }
  if (!onlyUnit) {
    heading('End-to-end tests: real processes, real containers, stock clients');
    installTestTools();
    add(runVitest('e2e', filter));
  }
  if (failures.length > 0) {
    heading('What failed');
    console.log(failures.join('\n\n'));
  }
  console.log(`\nin ${Math.round((performance.now() - startedMs) / 1000)} s`);
  console.log(`${total.passed} passed, ${total.failed} failed${total.skipped > 0 ? `, ${total.skipped} skipped` : ''}`);
  return total.failed === 0 && total.passed > 0 ? 0 : 1;
}

function heading(text: string): void {
  console.log(`\n== ${text}`);
}

function runChecks(): Counts {
  const result = spawnSync(process.execPath, [join(root, 'tools/check.ts')], { cwd: root, encoding: 'utf8' });
  process.stdout.write(result.stdout + result.stderr);
  const counts = /checks: (\d+) passed, (\d+) failed/.exec(result.stdout);
  const failed = counts ? Number(counts[2]) : 1;
  return {
    passed: Number(counts?.[1] ?? 0),
    failed,
    skipped: 0,
    failures: failed > 0 ? ['checks: see their output at the top'] : [],
  };
}

/** A run that ends without a report, or with no test in it, counts as a failure. */
function runVitest(project: string, filter: readonly string[]): Counts {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-test-'));
  try {
    const report = join(folder, 'report.json');
    const args = [
      'run',
      '--project',
      project,
      '--reporter=default',
      '--reporter=json',
      `--outputFile.json=${report}`,
      ...filter,
    ];
    const result = spawnSync(process.execPath, [join(root, 'node_modules/vitest/vitest.mjs'), ...args], {
      cwd: root,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, FORCE_COLOR: '0' },
    });
    const json = JSON.parse(readFileSync(report, 'utf8')) as Report;
    const counts: Counts = {
      passed: json.numPassedTests,
      failed: json.numFailedTests,
      skipped: json.numPendingTests,
      failures: failuresOf(json),
    };
    // A file that fails outside of its tests (an import, a hook), or an unhandled error, shows only in the exit code.
    if (counts.failed === 0 && (result.status !== 0 || counts.passed === 0)) {
      const failures = counts.failures.length > 0 ? counts.failures : [`${project}: an error outside of the tests`];
      return { ...counts, failed: 1, failures };
    }
    return counts;
  } catch (error) {
    const why = `no report from vitest: ${error instanceof Error ? error.message : error}`;
    return { passed: 0, failed: 1, skipped: 0, failures: [`${project}: ${why}`] };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function failuresOf(report: Report): string[] {
  return report.testResults.flatMap((file) => {
    const name = relative(root, file.name);
    const failed = file.assertionResults.filter((test) => test.status === 'failed');
    if (failed.length === 0) return file.status === 'failed' ? [`${name}\n${firstLines(file.message)}`] : [];
    return failed.map((test) => `${name} > ${test.fullName}\n${firstLines(test.failureMessages?.join('\n') ?? '')}`);
  });
}

function firstLines(text: string): string {
  const lines = text.split('\n').slice(0, failureLines);
  return lines.map((line) => `    ${line}`).join('\n');
}

process.exitCode = main(process.argv.slice(2));
