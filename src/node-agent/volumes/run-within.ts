/**
 * Runs a command that may hang in the kernel, for example on a file system whose server is unreachable. At the timeout
 * it is killed with its children, without waiting for its exit, which may not come until the server is back.
 */
import { tryProgram } from '../../lib/process/run-program.ts';

const maxErrorLength = 64 * 1024;

/** Resolves with the command's stdout. @throws Error with its stderr, or TimeoutError */
export async function runWithin(timeoutMs: number, command: string, args: readonly string[]): Promise<string> {
  const result = await tryProgram(command, args, { timeoutMs, hasOwnGroup: true, mayHangInKernel: true });
  if (result.startError) throw result.startError;
  if (result.stoppedBy === 'timeout')
    throw new TimeoutError(`"${command}" did not finish within ${timeoutMs / 1000} s`);
  if (result.code === 0) return result.stdout;
  const words = result.stderr
    .slice(0, maxErrorLength)
    .trim()
    .replace(/\s*\n\s*/g, ' ');
  throw new Error(words || `"${command}" exited with ${result.signal ?? result.code}`);
}

export class TimeoutError extends Error {
  override readonly name = 'TimeoutError';
}
