/** `trimast volume adopt` and `trimast volume delete`. */
import type { Command } from 'commander';
import { anywhereCommand } from './shared.ts';

export function addOrphanedVolumeCommands(volume: Command): void {
  const load = () => import('../commands/volume-orphans.ts');
  anywhereCommand(volume, 'adopt <volume> [claim]', 'create a claim for an orphaned volume (default: its former claim)')
    .option('-n, --namespace <name>', "namespace of the claim (default: the former claim's)")
    .action(async (name: string, claim: string | undefined, _, command: Command) =>
      (await load()).volumeAdopt(name, claim, command.optsWithGlobals()),
    );
  anywhereCommand(volume, 'delete <volume>', 'delete an orphaned volume and its data')
    .option('--yes', 'skip the confirmation')
    .action(async (name: string, _, command: Command) => (await load()).volumeDelete(name, command.optsWithGlobals()));
}
