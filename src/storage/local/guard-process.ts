/**
 * A guard is a shell script that undoes an operation when the agent cannot. It runs in its own session and is not a
 * child of the agent, so it survives the agent and its process tree. It communicates through a socket on file
 * descriptor 3, and reads EOF there both when the agent releases it and when the agent dies.
 */
import type { Duplex } from 'node:stream';
import { startProgram } from '../../lib/process/start-program.ts';

const maxOutputLength = 2_000;

export interface Guard {
  /** Resolves to whether the script printed this line before it exited. */
  printed(line: string): Promise<boolean>;
  /** Resolves when the script and its children have exited. */
  readonly ended: Promise<void>;
  /**
   * Releases the guard, waits for it to exit, and resolves to the lines in the last `maxOutputLength` characters of its
   * output.
   */
  release(): Promise<string[]>;
}

/** `name` becomes `$0`, by which a later agent recognizes the process. */
export function startGuard(name: string, script: string, args: readonly string[]): Guard {
  const detaching = `(trap '' HUP INT TERM PIPE; exec >&3 2>&3\n${script}\n) &`;
  const { child } = startProgram('sh', ['-c', detaching, name, ...args], {
    timeoutMs: { none: 'a killed guard could leave a file system frozen' },
    hasOwnGroup: true,
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  });
  const socket = child.stdio[3] as Duplex | undefined;
  let output = '';
  const lines = () => output.split('\n').filter(Boolean);
  const ended = new Promise<void>((resolve) => {
    socket?.once('close', () => resolve()).on('error', () => resolve());
    child.once('error', ({ message }) => {
      output += `${message}\n`;
      resolve();
    });
  });
  socket?.on('data', (chunk: Buffer) => {
    output = (output + chunk.toString()).slice(-maxOutputLength);
  });
  return {
    ended,
    printed: (line) =>
      new Promise((resolve) => {
        const look = () => void (lines().includes(line) && resolve(true));
        socket?.on('data', look);
        look();
        void ended.then(() => resolve(false));
      }),
    async release() {
      socket?.end();
      await ended;
      return lines();
    },
  };
}
