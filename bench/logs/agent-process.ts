import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { programEnvironment, workerOptions } from '../../src/cli/local-cluster/components/launch.ts';

/** Starts the log agent with the Node.js options of a node agent. `output` is the `spec.output` of its log pipeline. */
export function startAgent(folder: string, output: object): ChildProcess {
  const program = join(import.meta.dirname, 'agent.ts');
  return spawn(process.execPath, [...workerOptions, program, folder, JSON.stringify(output)], {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, ...programEnvironment },
  });
}
