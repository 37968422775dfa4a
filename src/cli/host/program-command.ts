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

/** The script's path, resolved once per command for all members that it starts. */
let program: Promise<string> | undefined;

/**
 * Builds the dashboard and the bundle in advance, if needed. This takes a while, so a restart calls it before stopping
 * the member.
 */
export async function prepareProgram(): Promise<void> {
  await programOf('master');
}

/**
 * Returns the script to run. Without the bundler, as after `npm ci --omit=dev`, members run from the sources and use
 * more memory.
 */
export async function programOf(kind: string, name: string = kind): Promise<string> {
  if (kind === 'containerd') return mainScript;
  if (kind === 'master') await prepareDashboard();
  try {
    program ??= memberProgram();
    return await program;
  } catch (error) {
    process.stderr.write(
      `trimast: ${name} runs from the sources, because its bundle could not be built: ${String(error)}\n`,
    );
    return mainScript;
  }
}
