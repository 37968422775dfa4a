/** Runs the host's tools for file systems and loop devices. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { dependentCommand } from '../../lib/process/dependent-process.ts';

const execute = promisify(execFile);

interface CommandError extends Error {
  readonly code?: unknown;
  readonly stderr?: string;
}

/** The exit code of `setpriv` for a program that it cannot find. */
const notFound = 127;

/**
 * Runs a program and resolves to its exit code. The program is killed if the driver dies. @throws Error if the program
 * is missing or exits without a code
 */
export async function runForCode(program: string, args: readonly string[]): Promise<number> {
  const [command, ...rest] = dependentCommand(program, args);
  try {
    await execute(command, rest);
    return 0;
  } catch (error) {
    const { code } = error as CommandError;
    if (code === notFound) throw new Error(`the program "${program}" was not found on this node`, { cause: error });
    if (typeof code === 'number') return code;
    throw error;
  }
}

/** Resolves to the program's standard output. @throws Error with its standard error */
export async function run(program: string, args: readonly string[]): Promise<string> {
  try {
    return (await execute(program, args)).stdout;
  } catch (error) {
    const { code, stderr = '', message } = error as CommandError;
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
  signal?.throwIfAborted();
  const [command, ...rest] = dependentCommand(program, args);
  const running = execute(command, rest);
  const kill = () => running.child.kill('SIGKILL');
  signal?.addEventListener('abort', kill);
  try {
    await running;
  } catch (error) {
    signal?.throwIfAborted();
    const { stderr = '', message } = error as CommandError;
    throw new Error(stderr.trim().replace(/\s*\n\s*/g, ' ') || message, { cause: error });
  } finally {
    signal?.removeEventListener('abort', kill);
  }
}
