/** Commands for a whole cluster: up, down, status, upgrade and the like. */
import type { Command } from 'commander';
import { addBackupOptions } from '../recovery/backup-options.ts';
import { parseRecoverAfter, recoverAfterFlag, recoverAfterHelp } from '../recovery/recover-after.ts';
import { addImageCommands } from './image.ts';
import { anywhereCommand, clusterCommand, commaSeparated, disableHelp, wholeNumber } from './shared.ts';

export function addClusterCommands(program: Command): void {
  const up = clusterCommand(program, 'up', 'create a local cluster, or start its stopped components')
    .option('--masters <n>', 'number of masters (default 3); resizes an existing cluster', wholeNumber)
    .option('--workers <n>', 'number of workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'number of simulated nodes, which run no containers (default 0; new clusters)', wholeNumber)
    .option(
      '--node-grace-seconds <n>',
      'mark a node NotReady after this many seconds without a heartbeat (new clusters)',
      wholeNumber,
    )
    .option(
      '--eviction-seconds <n>',
      'evict the pods of a node that has been NotReady this many seconds (new clusters)',
      wholeNumber,
    )
    .option(
      '--scrub-seconds <n>',
      "seconds between checksum checks of a master's data (default 600; new clusters)",
      wholeNumber,
    )
    .option(recoverAfterFlag, `${recoverAfterHelp} (new clusters)`, parseRecoverAfter)
    .option('--certificate-minutes <n>', 'certificate lifetime (default 525600, a year; new clusters)', wholeNumber)
    .option(
      '--apiserver-config <file>',
      'JSON file with the "apiServer" section of master.json, such as auditing, OIDC and webhooks (new clusters)',
    )
    .option(
      '--agent-config <file>',
      'JSON file with settings of agent.json, such as evictions, logs and images (new clusters)',
    )
    .option('--cloud-provider <address>', 'address of a cloud provider: unix:PATH or HOST:PORT (new clusters)')
    .option(
      '--virtual-address <address>',
      'virtual IP that the leader holds and the kubeconfig uses; "auto" chooses an address (new clusters)',
    )
    .option('--ip-family <family>', 'ipv4, ipv6 or dual, for hosts, pods and Services (default ipv4; new clusters)')
    .option('--encrypt-pod-traffic', 'encrypt pod traffic between nodes with WireGuard (new clusters)')
    .option('--addons <names>', 'add-ons to enable, such as ingress,helm (default none)', commaSeparated)
    .option('--disable <parts>', `${disableHelp} (new clusters)`, commaSeparated);
  addBackupOptions(up, 'backups in the cluster directory').action(async (_, command: Command) =>
    (await import('../commands/up.ts')).up(command.optsWithGlobals()),
  );
  clusterCommand(program, 'down', 'stop the local cluster')
    .option('--purge', 'also delete its data, except backups')
    .option(
      '--grace-period <seconds>',
      "maximum time to wait for pods to exit (default: each pod's grace period; 0 with --purge)",
      wholeNumber,
    )
    .action(async (_, command: Command) => (await import('../commands/down.ts')).down(command.optsWithGlobals()));
  anywhereCommand(program, 'status', 'show components, the leader and replication progress')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await import('../commands/status.ts')).status(command.optsWithGlobals()));
  anywhereCommand(program, 'doctor', 'check disks, ports, MTU, clocks, firewalls, certificates and backups')
    .option('--bundle [file]', 'also write a support archive without secrets (.tar.gz)')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await import('../commands/doctor.ts')).doctor(command.optsWithGlobals()));
  anywhereCommand(program, 'ui', 'open the dashboard in your browser, signed in, or print its address')
    .option('--no-open', 'only print the address')
    .action(async (_, command: Command) => (await import('../commands/ui.ts')).ui(command.optsWithGlobals()));
  anywhereCommand(program, 'upgrade', 'restart masters and agents one at a time with the installed version')
    .option('--all', 'also restart components that are up to date')
    .option('--timeout <time>', 'time for each component of a multi-host cluster to become healthy', '2m')
    .option('--trial', 'hold new formats back, so that you can roll back until you finalize')
    .option('--finalize', 'end a trial and turn the new formats on; this rules out a rollback')
    .option('--check', 'only check that this version will accept the cluster')
    .option('--check-rollback', 'only check that the upgrade can be rolled back now')
    .option('--backup-to <place>', 'directory or s3://BUCKET/PREFIX for the backup that is taken first')
    .option('--no-backup', 'take no backup first')
    .option('--ignore-quota', "go on although the store seems to exceed a master's quota")
    .action(async (_, command: Command) => (await import('../commands/upgrade.ts')).upgrade(command.optsWithGlobals()));
  addImageCommands(program);
}
