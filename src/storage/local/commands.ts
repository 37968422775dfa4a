/** Runs the host's tools for file systems and loop devices. */

import { ProgramError } from '../../lib/process/program-error.ts';
import { runProgram, tryProgram } from '../../lib/process/run-program.ts';

/**
 * These tools take as long as the disk and the volume's size require. Killing one could leave a file system frozen,
 * half-resized or half-repaired, and would not end a wait in the kernel. Callers that need a limit pass a signal.
 */
const timeoutMs = { none: 'interrupting a file system tool is more dangerous than waiting for it' };

/** The exit code of `setpriv` for a program that it cannot find. */
const notFound = 127;

/**
 * Runs a program and resolves to its exit code. The program is killed if the driver dies. @throws Error if the program
 * is missing or exits without a code
 */
export async function runForCode(program: string, args: readonly string[]): Promise<number> {
  const result = await tryProgram(program, args, { timeoutMs, diesWithParent: true });
  if (result.code !== null && result.code !== notFound) return result.code;
  const cause = new ProgramError([program, ...args], result);
  throw result.code === notFound ? new Error(`the program "${program}" was not found on this node`, { cause }) : cause;
}

/** Resolves to the program's standard output. @throws Error with its standard error */
export async function run(program: string, args: readonly string[]): Promise<string> {
  try {
    return await runProgram(program, args, { timeoutMs });
  } catch (error) {
    const { code, stderr = '', message } = error as ProgramError;
    if (code === 'ENOENT') throw new Error(`the program "${program}" was not found on this node`, { cause: error });
    const words = stderr.trim().replace(/\s*\n\s*/g, ' ');
    throw new Error(words === '' ? message : `${program}: ${words}`, { cause: error });
  }
}

/**
 * Runs a program that is killed if the driver dies or `signal` aborts. Settles only after the program has exited, so
 * that it writes nothing later.
 */
export async function runToEnd(program: string, args: readonly string[], signal?: AbortSignal): Promise<void> {
  const result = await tryProgram(program, args, { timeoutMs, signal, diesWithParent: true });
  if (result.code === 0) return;
  signal?.throwIfAborted();
  const cause = new ProgramError([program, ...args], result);
  throw new Error(result.stderr.trim().replace(/\s*\n\s*/g, ' ') || cause.message, { cause });
}
