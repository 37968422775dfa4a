/** Runs one shell command with the given kubectl and cluster. */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { normalise } from './normalise.ts';
import type { Step } from './parse.ts';

export interface Side {
  readonly kubeconfig: string;
  /** The home directory for kubectl's caches. It is never shared between clusters. */
  readonly home: string;
}

export interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const maxOutputBytes = 16 * 1024 * 1024;
const commandTimeoutMs = 90_000;
const settleTimeoutMs = 60_000;
export const inputs = join(import.meta.dirname, 'inputs');

/**
 * Runs a step and returns its normalized output. A `%` step is retried until it succeeds or times out. `kubectlFolder`
 * contains the `kubectl` binary.
 */
export async function runStep(step: Step, side: Side, kubectlFolder: string): Promise<Result> {
  const deadlineMs = performance.now() + settleTimeoutMs;
  for (;;) {
    const result = await runShell(step.command, side, kubectlFolder);
    if (step.kind !== 'settled' || result.code === 0 || performance.now() > deadlineMs) return result;
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

function runShell(command: string, side: Side, kubectlFolder: string): Promise<Result> {
  const env = {
    PATH: `${kubectlFolder}:${dirname(process.execPath)}:${process.env.PATH}`,
    KUBECONFIG: side.kubeconfig,
    HOME: side.home,
    TZ: 'UTC',
    LC_ALL: 'C.UTF-8',
  };
  return new Promise((resolve) => {
    const options = { cwd: inputs, env, maxBuffer: maxOutputBytes, timeout: commandTimeoutMs };
    const child = execFile('/bin/bash', ['-c', command], options, (error, stdout, stderr) => {
      const code = error ? (typeof error.code === 'number' ? error.code : 255) : 0;
      resolve({ code, stdout: normalise(stdout, command), stderr: normalise(stderr, command) });
    });
    child.stdin?.end();
  });
}

/** Formats a result for the recording. Each line's prefix marks it as stdout, stderr or exit code. */
export function format(result: Result): string {
  const lines = (mark: string, text: string) =>
    text === ''
      ? []
      : text
          .replace(/\n$/, '')
          .split('\n')
          .map((line) => `${mark}${line}`);
  return [...lines('  ', result.stdout), ...lines('! ', result.stderr), `= ${result.code}`].join('\n');
}
