/** `trimast volume`. */
import type { Command } from 'commander';
import { anywhereCommand } from './shared.ts';
import { addVolumeBackupCommands } from './volume-backup.ts';
import { addOrphanedVolumeCommands } from './volume-orphans.ts';

export function addVolumeCommands(program: Command): void {
  const volume = program
    .command('volume')
    .description('inspect, snapshot, back up, restore and move persistent volumes');
  const load = () => import('../commands/volume.ts');
  const volumeCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(volume, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  volumeCommand('list', 'list claims with their usage, node, pods and newest snapshot')
    .option('-A, --all-namespaces', 'list claims in all namespaces')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).volumeList(command.optsWithGlobals()));
  volumeCommand(
    'explain <name>',
    'show where a claim, volume or snapshot is stored, what uses it and why it is pending',
  )
    .option('-o, --output <format>', 'json')
    .action(async (name: string, _, command: Command) => (await load()).volumeExplain(name, command.optsWithGlobals()));
  volumeCommand('snapshot <claim>', 'take a snapshot of a claim')
    .option('--name <name>', 'snapshot name (default: claim name and time)')
    .option('--class <name>', "VolumeSnapshotClass (default: the default class of the volume's driver)")
    .action(async (claim: string, _, command: Command) =>
      (await load()).volumeSnapshot(claim, command.optsWithGlobals()),
    );
  volumeCommand(
    'restore <snapshot> [claim]',
    "create a claim from a snapshot; by default the claim gets the snapshot's name",
  ).action(async (snapshot: string, claim: string | undefined, _, command: Command) =>
    (await load()).volumeRestore(snapshot, claim, command.optsWithGlobals()),
  );
  anywhereCommand(volume, 'give-up <node>', 'abandon the lost volumes of a node and recreate their claims empty')
    .option('--yes', 'skip the confirmation')
    .action(async (node: string, _, command: Command) => (await load()).volumeGiveUp(node, command.optsWithGlobals()));
  addOrphanedVolumeCommands(volume);
  addVolumeBackupCommands(volume);
}
