/** Runs another program and waits for it. */
import { spawn } from 'node:child_process';

export interface RunResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The default timeout. The programs that are run here normally take under a second, but the host may be heavily loaded.
 */
const patienceMs = 5 * 60_000;

/**
 * Resolves even if the program fails, so the caller checks `exitCode`.
 * @throws Error if the program cannot be started
 */
export function tryRun(
  command: string,
  args: readonly string[],
  input = '',
  timeoutMs = patienceMs,
): Promise<RunResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'], timeout: timeoutMs, killSignal: 'SIGKILL' });
    let stdout = '';
    let stderr = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      stdout += chunk;
    });
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      stderr += chunk;
    });
    child.once('error', (cause) => reject(new Error(`run ${command}: ${cause.message}`, { cause })));
    child.once('close', (code, signal) => {
      const why = child.killed ? `timed out after ${timeoutMs / 1000} s` : `terminated by ${signal}`;
      resolve({ exitCode: code ?? 128, stdout, stderr: signal ? stderr + why : stderr });
    });
    // Ignores a failed write to stdin: a program that exits without reading its input reports the reason on stderr.
    child.stdin.on('error', () => child.stdin.destroy());
    child.stdin.end(input);
  });
}

/**
 * Returns the program's standard output.
 * @throws Error if the program cannot be started, or with its output if it fails
 */
export async function run(command: string, args: readonly string[], input = ''): Promise<string> {
  const result = await tryRun(command, args, input);
  if (result.exitCode === 0) return result.stdout;
  const said = result.stderr.trim() || result.stdout.trim() || 'no output';
  throw new Error(`${[command, ...args].join(' ')} failed with ${result.exitCode}: ${said}`);
}
