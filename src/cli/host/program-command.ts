/** The command that starts a master or an agent, with its bundle and the dashboard built first where that is needed. */
import { runtimeFlags } from '../../lib/runtime-tuning/runtime-flags.ts';
import { prepareDashboard } from '../dashboard/ensure-pages.ts';
import { memberProgram } from './member-program.ts';
import { mainScript } from './program-paths.ts';

/** `config` is the path of the component's configuration file. */
export async function programCommand(
  kind: 'master' | 'agent',
  config: string,
): Promise<[command: string, ...args: string[]]> {
  const options = runtimeFlags(kind);
  return [process.execPath, ...process.execArgv, ...options, await programOf(kind), kind, '--config', config];
}

/** Looked for once by a command, for all members that it starts. */
let program: Promise<string> | undefined;

/** Making the members' program takes a while: whoever ends one to start it again has it made before. */
export async function prepareProgram(): Promise<void> {
  await programOf('master');
}

/** Without the bundler, as after `npm ci --omit=dev`, members run from their sources, too: they are only larger. */
export async function programOf(kind: string, name: string = kind): Promise<string> {
  if (kind === 'containerd') return mainScript;
  if (kind === 'master') await prepareDashboard();
  try {
    program ??= memberProgram();
    return await program;
  } catch (error) {
    process.stderr.write(`trimast: ${name} runs from its sources: ${String(error)}\n`);
    return mainScript;
  }
}
