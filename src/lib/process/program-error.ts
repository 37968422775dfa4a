/** The result of running a program, and the error for one that is missing, fails or exceeds a limit. */
import type { ProgramExit } from './start-program.ts';

export interface ProgramResult extends ProgramExit {
  readonly stdout: string;
  readonly stderr: string;
  /** Whether the program printed more than `stdout` holds. */
  readonly isTruncated: boolean;
}

/** Has the fields of an error of `execFile`. The message quotes the arguments, but not the standard output. */
export class ProgramError extends Error {
  /** The exit code, or the system's code if the program did not start: `ENOENT` for a missing one. */
  readonly code: number | string | null;
  /** Whether this process stopped the program. */
  readonly killed: boolean;
  readonly signal: NodeJS.Signals | null;
  readonly cmd: string;
  readonly stderr: string;
  readonly #stdout: string;

  constructor(command: readonly string[], result: ProgramResult) {
    const { startError, stderr } = result;
    super(startError?.message ?? `Command failed: ${command.join(' ')}\n${stderr}(${describeEnd(result)})`);
    this.code = startError?.code ?? result.code;
    this.killed = result.stoppedBy !== undefined;
    this.signal = result.signal;
    this.cmd = command.join(' ');
    this.stderr = stderr;
    this.#stdout = result.stdout;
    // Copies `errno`, `syscall`, `path` and `spawnargs`.
    Object.assign(this, startError);
  }

  /** A getter, so that logging the error does not log the output, which may hold credentials. */
  get stdout(): string {
    return this.#stdout;
  }
}

function describeEnd({ code, signal, stoppedBy, isTruncated }: ProgramResult): string {
  if (isTruncated) return 'it printed too much';
  if (stoppedBy === 'timeout') return 'it did not finish in time';
  return signal ? `terminated by ${signal}` : `exit status ${code}`;
}
