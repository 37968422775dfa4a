/** Runs another program and waits for its result, with limits on time and output. */
import { spawnSync } from 'node:child_process';
import type { Readable } from 'node:stream';
import { ProgramError, type ProgramResult } from './program-error.ts';
import { type ProgramOptions, startProgram } from './start-program.ts';

const defaultMaxOutputBytes = 64 * 2 ** 20;
/** Only the beginning of the standard error is kept. More of it never stops a program. */
const maxErrorBytes = 2 ** 20;

export interface RunOptions extends ProgramOptions {
  /**
   * The limit on the standard output, 64 MiB by default. A program that prints more is stopped, unless it has no
   * timeout: such a program must not be interrupted, so the rest of its output is discarded.
   */
  readonly maxOutputBytes?: number | undefined;
}

/**
 * Returns the program's standard output.
 * @throws ProgramError if the program is missing, fails or exceeds a limit; the reason of `signal` if that stopped it
 */
export async function runProgram(program: string, args: readonly string[], options: RunOptions): Promise<string> {
  const result = await tryProgram(program, args, options);
  if (result.code === 0 && !result.stoppedBy && !result.isTruncated) return result.stdout;
  if (result.stoppedBy === 'abort') options.signal?.throwIfAborted();
  throw new ProgramError([program, ...args], result);
}

/** Resolves even if the program is missing or fails, so the caller checks the result. */
export async function tryProgram(
  program: string,
  args: readonly string[],
  options: RunOptions,
): Promise<ProgramResult> {
  const { child, exited, stop } = startProgram(program, args, options);
  let isTruncated = false;
  const stdout = collect(child.stdout, options.maxOutputBytes ?? defaultMaxOutputBytes, () => {
    isTruncated = true;
    if (typeof options.timeoutMs === 'number') stop('output');
  });
  const stderr = collect(child.stderr, maxErrorBytes);
  const exit = await exited;
  return { ...exit, stdout: stdout(), stderr: stderr(), isTruncated };
}

/**
 * Blocks the thread until the program exits, for callers that cannot wait asynchronously. Returns the standard output,
 * or undefined if the program is missing or fails.
 * @throws ProgramError at the timeout, because the program has then given no result
 */
export function tryProgramSync(program: string, args: readonly string[], timeoutMs: number): string | undefined {
  const options = { encoding: 'utf8', timeout: timeoutMs, killSignal: 'SIGKILL' } as const;
  const { status: code, signal, stdout, stderr, error } = spawnSync(program, args, options);
  if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ETIMEDOUT') return code === 0 ? stdout : undefined;
  throw new ProgramError([program, ...args], {
    code,
    signal,
    stdout,
    stderr,
    stoppedBy: 'timeout',
    isTruncated: false,
  });
}

/** Reads the stream to its end, and returns a function that gives the text of its first `maxBytes`. */
function collect(stream: Readable | null, maxBytes: number, onOverflow?: () => void): () => string {
  const chunks: Buffer[] = [];
  let bytes = 0;
  stream?.on('data', (chunk: Buffer) => {
    if (bytes < maxBytes) chunks.push(chunk.subarray(0, maxBytes - bytes));
    bytes += chunk.length;
    if (bytes > maxBytes) onOverflow?.();
  });
  return () => Buffer.concat(chunks).toString();
}
