/** `trimast node list|remove`. */
import type { Command } from 'commander';
import { anywhereCommand } from './shared.ts';

export function addNodeCommands(program: Command): void {
  const load = () => import('../commands/node.ts');
  const node = program.command('node').description('list nodes, or remove a lost worker');
  anywhereCommand(node, 'list', 'list nodes, like "get nodes"; "member list" shows the masters')
    .option('-o, --output <format>', 'wide, json, yaml or name')
    .option('--show-labels', 'add a column of labels')
    .action(async (_, command: Command) => (await load()).nodeList(command.optsWithGlobals()));
  anywhereCommand(node, 'remove <name>', "delete a dead or stolen worker's Node and revoke its certificate")
    .option('--force', 'remove the node even if it is Ready, or its Node object is gone')
    .action(async (name: string, _, command: Command) => (await load()).nodeRemove(name, command.optsWithGlobals()));
}
