/**
 * Runs a program from this directory in a node's network namespace until it is stopped. The program prints `begun` at
 * its start, and a JSON report when its input ends.
 */
import { spawn } from 'node:child_process';
import { resolve } from 'node:path';
import { waitFor } from './cluster.ts';

export interface NodeProgram<Report> {
  stop(): Promise<Report>;
}

/**
 * Starts the program, and resolves when it has printed `begun`. If `namespace` is undefined, the program runs in this
 * process's network namespace.
 */
export async function startNodeProgram<Report>(
  namespace: string | undefined,
  file: string,
  ...args: string[]
): Promise<NodeProgram<Report>> {
  const command = [process.execPath, resolve(import.meta.dirname, file), ...args];
  const child = namespace
    ? spawn('ip', ['netns', 'exec', namespace, ...command])
    : spawn(command[0]!, command.slice(1));
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  child.stderr.pipe(process.stderr);
  const ended = new Promise((done) => child.once('close', done));
  await waitFor(`${file} ${args.join(' ')} to begin`, async () => output.startsWith('begun'));
  return {
    async stop() {
      child.stdin.end();
      await ended;
      return JSON.parse(output.slice('begun\n'.length));
    },
  };
}
