import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const execute = promisify(execFile);

/**
 * Runs a program and returns its standard output.
 *
 * @throws Error with the program's error output if it fails
 */
export async function must(program: string, args: readonly string[], cwd?: string): Promise<string> {
  return (await execute(program, args, { maxBuffer: 1 << 26, cwd })).stdout;
}
