/** Runs another program and waits for it. */
import { tryProgram } from '../../lib/process/run-program.ts';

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
export async function tryRun(
  command: string,
  args: readonly string[],
  input = '',
  timeoutMs = patienceMs,
): Promise<RunResult> {
  const result = await tryProgram(command, args, { input, timeoutMs: timeoutMs || { none: 'the caller passed 0' } });
  const { code, signal, stdout, stderr, startError } = result;
  if (startError) throw new Error(`run ${command}: ${startError.message}`, { cause: startError });
  if (result.isTruncated) return { exitCode: 128, stdout, stderr: `${stderr}printed too much` };
  const why = result.stoppedBy ? `timed out after ${timeoutMs / 1000} s` : `terminated by ${signal}`;
  return { exitCode: code ?? 128, stdout, stderr: signal ? stderr + why : stderr };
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
