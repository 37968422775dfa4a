/**
 * A vitest reporter that prints one line per file, each failure as it occurs, and the tests' console output. It appends
 * one `FileResult` per line to the file that TRIMAST_TEST_RESULTS names, so that results survive a crash of vitest.
 */
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node';
import { root } from './files.ts';
import { emptyResult, type FileResult, formatDuration } from './results.ts';

const maxErrorLines = 200;

export default class ProgressReporter implements Reporter {
  #total = 0;
  #finished = 0;

  onTestRunStart(files: readonly unknown[]): void {
    this.#total = files.length;
  }

  onUserConsoleLog({ content }: { readonly content: string }): void {
    console.log(content.trimEnd());
  }

  onTestCaseResult(test: TestCase): void {
    if (test.result().state === 'failed') console.log(`FAILED ${describeTest(test)}`);
  }

  onTestModuleEnd(module: TestModule): void {
    const file = relative(root, module.moduleId);
    const outsideTests = [module, ...module.children.allSuites()]
      .flatMap((suite) => suite.errors())
      .map((error) => `${file}\n${describeError(error)}`);
    for (const text of outsideTests) console.log(`FAILED ${text}`);
    const { setupDuration, collectDuration, duration } = module.diagnostic();
    const result: FileResult = {
      file,
      durationMs: setupDuration + collectDuration + duration,
      passed: [...module.children.allTests('passed')].length,
      skipped: [...module.children.allTests('skipped')].map((test) => test.fullName),
      failures: [...outsideTests, ...[...module.children.allTests('failed')].map(describeTest)],
    };
    record(result);
    const verdict = result.failures.length > 0 ? 'FAILED' : result.passed > 0 ? 'ok' : 'skip';
    console.log(`[${++this.#finished}/${this.#total}] ${verdict} ${formatDuration(result.durationMs)}  ${file}`);
  }

  onTestRunEnd(_modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    for (const error of unhandled) {
      const text = `unhandled error in ${error.VITEST_TEST_PATH ?? 'a test worker'}\n${describeError(error)}`;
      console.log(`FAILED ${text}`);
      record({ ...emptyResult('unhandled error'), failures: [text] });
    }
  }
}

function record(result: FileResult): void {
  const file = process.env.TRIMAST_TEST_RESULTS;
  if (file) appendFileSync(file, `${JSON.stringify(result)}\n`);
}

function describeTest(test: TestCase): string {
  const errors = test.result().errors ?? [];
  return [`${relative(root, test.module.moduleId)} > ${test.fullName}`, ...errors.map(describeError)].join('\n');
}

function describeError({ message, diff, stacks = [], cause }: SerializedError): string {
  const frames = stacks.map(({ file, line }) => `at ${relative(root, file)}:${line}`);
  const parts = [message, ...frames, diff, cause && `caused by:\n${describeError(cause)}`];
  const lines = parts.filter(Boolean).join('\n').split('\n').slice(0, maxErrorLines);
  return lines.map((line) => `    ${line}`).join('\n');
}
