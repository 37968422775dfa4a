/** Runs a script of the repository with this Node.js, and sets this process's exit code to the script's. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { runInteractive } from '../../lib/process/start-program.ts';
import { CliError } from '../cli-error.ts';
import { repositoryRoot } from '../host/program-paths.ts';

export async function runScript(script: string, args: readonly string[]): Promise<void> {
  const path = join(repositoryRoot, script);
  if (!existsSync(path)) throw new CliError(`${script} is not part of this copy of trimast`);
  const all = [...process.execArgv, path, ...args];
  const { code, signal, startError } = await runInteractive(process.execPath, all, { cwd: repositoryRoot });
  if (startError) throw new CliError(`run ${script}: ${startError.message}`, { cause: startError });
  process.exitCode = code ?? (signal === 'SIGINT' ? 130 : signal === 'SIGTERM' ? 143 : 1);
}
