/** Option parsers, and the kinds of command by how they find their cluster. */
import { type Command, InvalidArgumentError, Option } from 'commander';

export function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('expected a whole number.');
  return value;
}

export const collect = (value: string, before: string[] = []): string[] => [...before, value];

export const commaSeparated = (value: string): string[] => value.split(',').filter((part) => part !== '');
export const kubeconfigHelp = 'kubeconfig of a remote cluster';
export const disableHelp = 'turn off scheduler, controllers or single controllers (comma-separated)';
const whichClusterHelp = `
Without --dir or --kubeconfig, the first of these is used: $TRIMAST_DIR, the local cluster, the cluster of this
master, $KUBECONFIG.`;

/** A command about the processes and files of a cluster that `up` made. */
export function clusterCommand(program: Command, nameAndArgs: string, description: string): Command {
  return program.command(nameAndArgs).description(description).option('--dir <directory>', 'local cluster directory');
}

/**
 * A command that also works on a master of a cluster of machines, and from anywhere with a kubeconfig
 * (`src/cli/reach`).
 */
export function anywhereCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description)
    .option('--kubeconfig <file>', kubeconfigHelp)
    .addHelpText('after', whichClusterHelp);
}

/**
 * A command that begins with a master's disk: on a machine it is about that machine. A kubeconfig is taken only to say
 * so.
 */
export function diskCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description).addOption(new Option('--kubeconfig <file>').hideHelp());
}
