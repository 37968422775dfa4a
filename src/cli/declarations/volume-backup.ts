/** `trimast volume backup` and `trimast volume move`. */
import type { Command } from 'commander';
import { anywhereCommand, wholeNumber } from './shared.ts';

export function addVolumeBackupCommands(volume: Command): void {
  const backup = volume
    .command('backup')
    .description('back up local volumes with restic, and list, verify or restore the backups');
  const setUp = () => import('../commands/volume-backup-setup.ts');
  const load = () => import('../commands/volume-backup.ts');
  const inNamespace = (parent: Command, nameAndArgs: string, description: string) =>
    anywhereCommand(parent, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  const everywhere = ['-A, --all-namespaces', 'select claims in all namespaces'] as const;
  const reading = (nameAndArgs: string, description: string) =>
    inNamespace(backup, nameAndArgs, description)
      .option('--from <place>', 'read the repository at this location, given as for "enable --to"')
      .option(
        '--password-file <file>',
        "with --from: file with the repository's password (default: this cluster's password)",
      )
      .option(
        '--s3-endpoint <url>',
        'with --from: URL of S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon S3)',
      )
      .option('--s3-region <name>', 'with --from: S3 region (default: $AWS_REGION, else us-east-1)')
      .option('--s3-credentials <file>', 'with --from: S3 credentials file (default: environment)');
  anywhereCommand(backup, 'enable', 'back up all local volumes on a schedule, or change the settings')
    .option(
      '--to <place>',
      's3://bucket/prefix, or a directory that all nodes share (default: the bucket for cluster state backups)',
    )
    .option('--schedule <when>', 'an interval such as 6h, or a cron schedule in UTC (default: 24h)')
    .option('--keep <n>', 'number of recent backups to keep per claim (default: 7)', wholeNumber)
    .option('--keep-daily <n>', 'also keep one backup per day for n days', wholeNumber)
    .option('--keep-weekly <n>', 'also keep one backup per week for n weeks', wholeNumber)
    .option('--keep-monthly <n>', 'also keep one backup per month for n months', wholeNumber)
    .option('--limit-pause', 'fail a backup that would pause writes for more than 5 s (default for a new policy)')
    .option(
      '--password-file <file>',
      'file with the password of an existing repository (default: a generated password)',
    )
    .option('--take-over', 'take ownership of the repository from another cluster, which then stops its backups')
    .option('--s3-endpoint <url>', 'URL of S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon S3)')
    .option('--s3-region <name>', 'S3 region (default: $AWS_REGION, else us-east-1)')
    .option(
      '--s3-credentials <file>',
      'AWS credentials file, or a file of AWS_ACCESS_KEY_ID=... lines (default: the environment)',
    )
    .action(async (_, command: Command) => (await setUp()).volumeBackupEnable(command.optsWithGlobals()));
  anywhereCommand(backup, 'disable', 'stop volume backups; the repository and its password stay').action(
    async (_, command: Command) => (await setUp()).volumeBackupDisable(command.optsWithGlobals()),
  );
  anywhereCommand(backup, 'env', "print the repository's address, password and credentials for restic").action(
    async (_, command: Command) => (await setUp()).volumeBackupEnv(command.optsWithGlobals()),
  );
  inNamespace(backup, 'create [claims...]', 'back up claims now (default: all in the namespace)')
    .option(...everywhere)
    .action(async (claims: string[], _, command: Command) =>
      (await load()).volumeBackupCreate(claims, command.optsWithGlobals()),
    );
  reading('list [claims...]', 'list the backups in the repository')
    .option(...everywhere)
    .option('-o, --output <format>', 'json or wide')
    .action(async (claims: string[], _, command: Command) =>
      (await load()).volumeBackupList(claims, command.optsWithGlobals()),
    );
  inNamespace(backup, 'verify [claims...]', "restore each claim's newest backup into a temporary volume, as a test")
    .option(...everywhere)
    .action(async (claims: string[], _, command: Command) =>
      (await load()).volumeBackupVerify(claims, command.optsWithGlobals()),
    );
  anywhereCommand(backup, 'take-over', 'make this cluster the only one that writes to the repository')
    .option('--yes', 'confirm that the previous owner will stop its backups')
    .action(async (_, command: Command) => (await load()).volumeBackupTakeOver(command.optsWithGlobals()));
  reading('restore [claims...]', 'restore claims that are deleted or have lost their data')
    .option('--all', 'restore all claims of the namespace, including deleted ones')
    .option('-A, --all-namespaces', 'restore existing claims in all namespaces')
    .option('--snapshot <id>', 'ID of the backup to restore (default: the newest; single claim only)')
    .option('--as <[namespace/]name>', 'restore into this claim (single claim only)')
    .option('--size <quantity>', 'larger capacity for the restored volume (single claim only)')
    .option('--node <name>', 'node to restore onto (default: the original node, else the one with the fewest volumes)')
    .option('--allow-damaged', 'keep the volume even if some files of the backup cannot be read')
    .option('--dry-run', 'only print the plan')
    .option('--yes', 'confirm that unreachable nodes with these volumes are permanently lost, and delete those nodes')
    .action(async (claims: string[], _, command: Command) =>
      (await import('../commands/volume-backup-restore.ts')).volumeBackupRestore(claims, command.optsWithGlobals()),
    );
  inNamespace(volume, 'move [claims...]', 'move local volumes to another node; their pods are evicted')
    .option('--from <node>', 'move all claims on this node, in every namespace')
    .option('--to <node>', 'target node (default: of the nodes where the pods fit, the one with the fewest volumes)')
    .option('--force', 'move even if the pods could not be scheduled on the target node')
    .action(async (claims: string[], _, command: Command) =>
      (await import('../commands/volume-move.ts')).volumeMove(claims, command.optsWithGlobals()),
    );
}
