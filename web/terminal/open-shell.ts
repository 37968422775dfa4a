/** Opens a shell in a container: bash if the image has it, and otherwise sh. */
import { type Command, type Outcome, RemoteProcess } from './remote-process.ts';

const shells = ['bash', 'sh'];

export type ShellEnd = Outcome | 'no shell';

export interface ShellOptions extends Omit<Command, 'command' | 'tty' | 'stdin'> {
  /** Called with each shell that is tried. Input must go to the latest one. */
  readonly onProcess: (process: RemoteProcess) => void;
}

/** Resolves with how the session ended, such as an exit, a failed start or a lost connection. */
export async function openShell({ onProcess, ...command }: ShellOptions): Promise<ShellEnd> {
  for (const shell of shells) {
    const process = new RemoteProcess({ ...command, command: [shell], tty: true, stdin: true });
    onProcess(process);
    const outcome = await process.ended;
    if (!isMissing(outcome)) return outcome;
  }
  return 'no shell';
}

/** Whether the executable was not found. Runtimes report that only in the message, not with an error code. */
export function isMissing({ exitCode, message }: Outcome): boolean {
  return exitCode === undefined && /executable file not found|no such file or directory/i.test(message);
}
