/** Commands for the settings that the cluster stores. */
import type { Command } from 'commander';
import { anywhereCommand } from './shared.ts';

export function addConfigCommands(program: Command): void {
  const load = () => import('../commands/config.ts');
  const config = program.command('config').description('show and change settings for all masters at once');
  anywhereCommand(
    config,
    'get [key]',
    "list the settings with their source and each master's status, or print one setting",
  )
    .option('-o, --output <format>', 'json')
    .action(async (key: string | undefined, _, command: Command) =>
      (await load()).configGet(key, command.optsWithGlobals()),
    );
  const changing = (usage: string, description: string) =>
    anywhereCommand(config, usage, description)
      .option('--dry-run', 'check the change on every master, and store nothing')
      .option('--force', 'apply the change even if Services or clients lose an address');
  changing(
    'set <key=value...>',
    'validate and store settings; separate list items with commas, or read a value with @FILE',
  ).action(async (pairs: string[], _, command: Command) => (await load()).configSet(pairs, command.optsWithGlobals()));
  changing('unset <key...>', "remove stored settings, so that each master's master.json applies again").action(
    async (keys: string[], _, command: Command) => (await load()).configUnset(keys, command.optsWithGlobals()),
  );
}
