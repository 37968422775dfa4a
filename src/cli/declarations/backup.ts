/** Commands for backups, recovery, membership and encryption at rest. */
import type { Command } from 'commander';
import { anywhereCommand, diskCommand, wholeNumber } from './shared.ts';

export function addBackupCommands(program: Command): void {
  diskCommand(
    program,
    'recover',
    'recover from permanent loss of quorum; in a multi-host cluster, run this command on a surviving master',
  )
    .option(
      '--dry-run',
      'only show the surviving data and the recovery plan; running masters are stopped so that their data can be read',
    )
    .option(
      '--from <directory>',
      'rebuild the cluster from this data directory, which may be one that was moved aside (default: the most up to date)',
    )
    .option('--yes', 'skip the confirmation')
    .action(async (_, command: Command) => (await import('../commands/recover.ts')).recover(command.optsWithGlobals()));
  program
    .command('restore [ignored...]')
    .usage('[options]')
    .description('explain which restore command to use; changes nothing')
    .allowUnknownOption()
    .action(async (args: string[]) => (await import('../commands/restore.ts')).restore(args));
  program
    .command('downgrade-log <data-directory>')
    .description("convert a stopped master's Raft log to the previous format, to roll back an unfinished upgrade")
    .action(async (dataDir: string) => (await import('../commands/downgrade-log.ts')).downgradeLogCommand(dataDir));
  const member = program.command('member').description('list, add, remove, replace or promote masters');
  const load = () => import('../commands/member.ts');
  anywhereCommand(member, 'list', 'list masters with their role and replication lag')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).memberList(command.optsWithGlobals()));
  anywhereCommand(
    member,
    'add [name]',
    'add a master; in a multi-host cluster, print the join command for the new host',
  ).action(async (name: string | undefined, _, command: Command) =>
    (await load()).memberAdd(name, command.optsWithGlobals()),
  );
  anywhereCommand(member, 'remove <name>', 'remove a master, running or not; refused if quorum would be lost').action(
    async (name: string, _, command: Command) => (await load()).memberRemove(name, command.optsWithGlobals()),
  );
  anywhereCommand(member, 'replace <name>', 'replace a failed master in one membership change')
    .option('--by <name>', 'name of the new master')
    .action(async (name: string, _, command: Command) => (await load()).memberReplace(name, command.optsWithGlobals()));
  anywhereCommand(member, 'promote <name>', 'promote a learner to a voting master').action(
    async (name: string, _, command: Command) => (await load()).memberPromote(name, command.optsWithGlobals()),
  );
  const encryption = program
    .command('encryption')
    .description('show the state of encryption at rest, or rotate its key');
  anywhereCommand(encryption, 'status', 'show encrypted kinds, their keys and re-encryption progress')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('../commands/encryption.ts')).encryptionStatus(command.optsWithGlobals()),
    );
  anywhereCommand(encryption, 'rotate', 'create a new data key and re-encrypt stored objects without downtime').action(
    async (_, command: Command) =>
      (await import('../commands/encryption.ts')).encryptionRotate(command.optsWithGlobals()),
  );
  const backup = program
    .command('backup')
    .description('create, list, verify or restore backups of the cluster state, and export their keys');
  const placed = (nameAndArgs: string, description: string, command = anywhereCommand) =>
    command(backup, nameAndArgs, description)
      .option(
        '--s3-endpoint <url>',
        "URL of S3-compatible storage (default: the master's setting for its backup bucket, else $AWS_ENDPOINT_URL, else Amazon S3)",
      )
      .option(
        '--s3-region <name>',
        "S3 region (default: the master's setting for its backup bucket, else $AWS_REGION, else us-east-1)",
      )
      .option(
        '--s3-credentials <file>',
        "AWS credentials file, or a file of AWS_ACCESS_KEY_ID=... lines (default: the environment, or the master's keys for its backup bucket)",
      );
  const to = [
    '--to <place>',
    "directory or s3://bucket/prefix (default: the scheduled destination, else the cluster's backup directory; with a kubeconfig, the current directory)",
  ] as const;
  placed('create', 'take a consistent backup of a running cluster')
    .option(...to)
    .option('--compression <name>', 'compression method: none, gzip or zstd', 'zstd')
    .option('--with-keys', 'also write the CA, all other keys and the configuration to a .keys file next to the backup')
    .action(async (_, command: Command) =>
      (await import('../commands/backup.ts')).backupCreate(command.optsWithGlobals()),
    );
  diskCommand(backup, 'keys <file>', 'export the keys and settings that a restore needs ("-": standard output)').action(
    async (file: string, _, command: Command) =>
      (await import('../commands/backup-keys.ts')).backupKeys(file, command.optsWithGlobals()),
  );
  placed('list', 'list backups')
    .option(...to)
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('../commands/backup.ts')).backupList(command.optsWithGlobals()),
    );
  placed('verify <file>', 'read a whole backup and verify its checksums').action(
    async (file: string, _, command: Command) =>
      (await import('../commands/backup.ts')).backupVerify(file, command.optsWithGlobals()),
  );
  placed(
    'restore <file>',
    'restore a backup file, or the newest backup in a directory or bucket, into a new or stopped cluster (on new hosts, use "init --from-backup")',
    diskCommand,
  )
    .option('--masters <n>', 'number of masters of a new cluster (default 3)', wholeNumber)
    .option('--workers <n>', 'number of workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'number of simulated nodes of a new cluster (default 0)', wholeNumber)
    .option(
      '--keys <file>',
      'the keys file from "trimast backup keys", with the CA, all other keys and the settings (new local clusters)',
    )
    .option('--replace', 'replace the existing cluster state; the old data is moved aside')
    .option(
      '--key <file>',
      "service-account.key of the backup's cluster, to decrypt its Secrets; not needed with --keys (default: found automatically)",
    )
    .action(async (file: string, _, command: Command) =>
      (await import('../commands/backup-restore.ts')).backupRestore(file, command.optsWithGlobals()),
    );
}
