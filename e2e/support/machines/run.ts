/** Runs the programs that set up machines, and programs inside machines. */
import { spawn } from 'node:child_process';

export interface Output {
  /** The exit code, or 128 if a signal killed the program. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a program. A non-zero exit code is returned, not thrown.
 * @throws Error if the program cannot be started
 */
export function run(command: string, args: readonly string[], input = ''): Promise<Output> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
    const output = { stdout: '', stderr: '' };
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('utf8').on('data', (text: string) => {
        output[stream] += text;
      });
    }
    child.once('error', reject);
    child.once('close', (code) => resolve({ code: code ?? 128, ...output }));
    // A program may end without reading its input.
    child.stdin.on('error', () => child.stdin.destroy());
    child.stdin.end(input);
  });
}

/**
 * Runs a program with the lines of `input` on standard input, and returns its standard output.
 * @throws Error with the program's output if it fails
 */
export async function must(command: string, args: readonly string[], input: readonly string[] = []): Promise<string> {
  return succeeded([command, ...args], await run(command, args, input.map((line) => `${line}\n`).join('')));
}

export function succeeded(command: readonly string[], output: Output): string {
  if (output.code === 0) return output.stdout;
  throw new Error(`${command.join(' ')} ended with ${output.code}:\n${output.stdout}${output.stderr}`);
}
