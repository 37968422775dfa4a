/**
 * Rejects a parent command's options that the subcommand does not use, which Commander would accept. Commands that
 * select no cluster only warn. Without this check, `trimast --kubeconfig prod down --purge` would purge the local
 * cluster.
 */
import type { Command, Option } from 'commander';
import { CliError } from '../cli-error.ts';
import { fullName } from './command-tree.ts';

/** Global options that these commands use without declaring them. */
const undeclared: Readonly<Record<string, string>> = { token: '--dir', kubectl: '--kubeconfig' };

/** These commands select no cluster, so an unused global option cannot direct them to the wrong one. They only warn. */
const withoutCluster =
  /^trimast (version|help|restore|completion|test|bench|sim|package|master|agent|lb|downgrade-log|pki (init|issue-.*))$/;

/** @throws CliError for an option that `command` would ignore, or that is given twice with different values */
export function checkInheritedOptions(command: Command, warn: (text: string) => void): void {
  const name = fullName(command);
  for (let parent = command.parent; parent; parent = parent.parent) {
    for (const option of parent.options) {
      const value = typedValue(parent, option);
      if (value === undefined || undeclared[name.split(' ')[1]!] === option.long) continue;
      if (command.options.some(({ long }) => long === option.long)) {
        const own = typedValue(command, option) ?? value;
        if (own !== value)
          throw new CliError(`${option.long} is given twice: "${value}" and "${own}"`, { exitCode: 2 });
      } else if (withoutCluster.test(name)) warn(`${option.long} has no effect on "${name}"`);
      else throw new CliError(`"${name}" does not take ${option.long}; see "${name} --help"`, { exitCode: 2 });
    }
  }
}

function typedValue(command: Command, option: Option): string | undefined {
  const key = option.attributeName();
  return command.getOptionValueSource(key) === 'cli' ? String(command.getOptionValue(key)) : undefined;
}
