/** `trimast addon`. */
import type { Command } from 'commander';
import { anywhereCommand, collect } from './shared.ts';

export function addAddonCommands(program: Command): void {
  const addon = program
    .command('addon')
    .description('manage add-ons, such as ingress, certificates and helm, or your own manifests');
  const load = () => import('../commands/addon.ts');
  const waits = (command: Command) =>
    command
      .option('--no-wait', 'return as soon as the request is stored')
      .option('--timeout <duration>', 'how long to wait for the add-on to be ready or removed', '5m');
  anywhereCommand(addon, 'list', 'list add-ons with their status and any problem')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).addonList(command.optsWithGlobals()));
  anywhereCommand(addon, 'show <name>', "show an add-on's options, images and objects").action(
    async (name: string, _, command: Command) => (await load()).addonShow(name, command.optsWithGlobals()),
  );
  waits(anywhereCommand(addon, 'enable <name>', 'install or change a built-in add-on, or your own manifests'))
    .option('--set <option=value>', 'set an option of a built-in add-on; an empty value restores the default', collect)
    .option('--set-file <option=file>', 'like --set, but read the value from a file', collect)
    .option(
      '-f, --filename <path>',
      'your manifests: a file, a directory (with its subdirectories), or - for standard input',
      collect,
    )
    .option('--adopt', 'take ownership of objects that already exist')
    .action(async (name: string, _, command: Command) => (await load()).addonEnable(name, command.optsWithGlobals()));
  waits(anywhereCommand(addon, 'update <name>', "replace a built-in add-on's pods after an upgrade")).action(
    async (name: string, _, command: Command) => (await load()).addonUpdate(name, command.optsWithGlobals()),
  );
  waits(anywhereCommand(addon, 'disable <name>', "delete an add-on's objects, except those that hold data")).action(
    async (name: string, _, command: Command) => (await load()).addonDisable(name, command.optsWithGlobals()),
  );
  addon
    .command('images [names...]')
    .description('print the images of built-in add-ons, to prepare an air-gapped installation')
    .action(async (names: string[]) => (await load()).addonImages(names));
}
