/** The command line: what there is and which options it takes. A command's code is loaded only when it is run. */
import { Command } from 'commander';
import { ownVersion } from './commands/version.ts';
import { addApiCommands } from './declarations/api.ts';
import { addBackupCommands } from './declarations/backup.ts';
import { addChaosCommands } from './declarations/chaos.ts';
import { addClusterCommands } from './declarations/cluster.ts';
import { addMemberCommands } from './declarations/component.ts';
import { addLongRunningCommands } from './declarations/long-running.ts';
import { addPkiCommands } from './declarations/pki.ts';
import { addProjectCommands } from './declarations/project.ts';
import { kubeconfigHelp } from './declarations/shared.ts';
import { groupCommands } from './help/groups.ts';
import { addMachineCommands } from './install/commands.ts';
import { addLoopCommands } from './loops/commands.ts';

/** What it cannot use, and help that it has printed, end in a CommanderError. */
export function createProgram(): Command {
  const program = new Command('trimast')
    .description('A Kubernetes-compatible, highly available control plane with its own Raft inside.')
    .option(
      '--dir <directory>',
      'local cluster directory (default: $TRIMAST_DIR, else .trimast in the repository or your home)',
    )
    .option('--kubeconfig <file>', kubeconfigHelp)
    .version(ownVersion(), '--version', 'version of trimast')
    // Every command made below it does the same.
    .exitOverride()
    .enablePositionalOptions()
    .showHelpAfterError('See "trimast help" for the commands.')
    .configureHelp({ showGlobalOptions: true });
  addClusterCommands(program);
  addMachineCommands(program);
  addBackupCommands(program);
  addMemberCommands(program);
  addChaosCommands(program);
  addApiCommands(program);
  addProjectCommands(program);
  addLongRunningCommands(program);
  addLoopCommands(program);
  addPkiCommands(program);
  groupCommands(program);
  return program;
}
