/** Option parsers, and helpers that declare commands with the options that select their cluster. */
import { type Command, InvalidArgumentError, Option } from 'commander';

export function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('expected a whole number.');
  return value;
}

export const collect = (value: string, before: string[] = []): string[] => [...before, value];

export const commaSeparated = (value: string): string[] => value.split(',').filter((part) => part !== '');
export const kubeconfigHelp = 'kubeconfig of a remote cluster';
export const disableHelp = 'turn off "scheduler", all "controllers", or controllers by name (comma-separated)';
const whichClusterHelp = `
Without --dir or --kubeconfig, the first of these is used: $TRIMAST_DIR, the local cluster, the cluster of this
master, $KUBECONFIG.`;

/** Declares a command with `--dir`, which selects a local cluster (one that `up` created). */
export function clusterCommand(program: Command, nameAndArgs: string, description: string): Command {
  return program.command(nameAndArgs).description(description).option('--dir <directory>', 'local cluster directory');
}

/**
 * Declares a command that works on a local cluster, on a master of a multi-host cluster, and on any host with a
 * kubeconfig (`src/cli/reach`).
 */
export function anywhereCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description)
    .option('--kubeconfig <file>', kubeconfigHelp)
    .addHelpText('after', whichClusterHelp);
}

/**
 * Declares a command that needs a master's disk: that of a local cluster, or of this host's master. The hidden
 * `--kubeconfig` is accepted only so that the command can explain why it does not work remotely.
 */
export function diskCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description).addOption(new Option('--kubeconfig <file>').hideHelp());
}
