/** Runs a system tool with limits on time and output. */

import type { ProgramError } from './program-error.ts';
import { runProgram } from './run-program.ts';

const timeoutMs = 60_000;

/**
 * Returns the tool's standard output.
 *
 * @throws Error if the tool fails, exceeds a limit or is missing ({@link isMissingTool}). The message includes its
 * standard error, if any.
 */
export function runTool(program: string, args: readonly string[], input = ''): Promise<string> {
  const env = { ...process.env, LC_ALL: 'C', PATH: `${process.env.PATH ?? '/usr/bin'}:/usr/sbin:/sbin` };
  return runProgram(program, args, { env, input, timeoutMs }).catch((cause: Partial<ProgramError>) => {
    throw new Error(`${program} failed: ${cause.stderr?.trim() || cause.message}`, { cause });
  });
}

export function isMissingTool(error: unknown): boolean {
  return ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
}
