/** Commands for clusters on machines of their own, as `../declarations/` has the others. */
import { Argument, type Command, Option } from 'commander';
import { commaSeparated } from '../declarations/shared.ts';
import { addBackupOptions } from '../recovery/backup-options.ts';
import { parseRecoverAfter, recoverAfterFlag, recoverAfterHelp } from '../recovery/recover-after.ts';

const collect = (value: string, before: string[] = []): string[] => [...before, value];
const nameHelp = ['--name <name>', 'name in the cluster (default: the host name)'] as const;
const addressHelp = ['--address <ip>', 'address that other hosts use to reach this one (default: detected)'] as const;
const agentConfigHelp = [
  '--agent-config <file>',
  'evictions, logs, images, cloud of the worker, as JSON (docs/reference/configuration.md)',
] as const;
const nodeLabelHelp = ['--node-label <key=value>', 'a label of the node; once for each', collect] as const;
const nodeTaintHelp = [
  '--node-taint <key[=value]:effect>',
  'a taint that the node is created with; once for each',
  collect,
] as const;
const foregroundHelp = [
  '--foreground',
  'run the components in the foreground, for containers and other supervisors',
] as const;

export function addMachineCommands(program: Command): void {
  const init = program
    .command('init')
    .description('create a cluster with this host as its first master, and print the join commands')
    .option(...nameHelp)
    .option(...addressHelp)
    .option('--worker', 'run pods here, too')
    .option(
      '--hardened',
      'apply the settings of the CIS Kubernetes Benchmark, also to hosts that join (docs/security/cis.md)',
    )
    .option(...agentConfigHelp)
    .option(...nodeLabelHelp)
    .option(...nodeTaintHelp)
    .option('--cloud-config <file>', 'cloud provider settings, as JSON (docs/integrate/clouds.md)')
    .option('--pod-cidr <range>', 'addresses of pods (default 10.128.0.0/16, or a free range)')
    .option('--service-cidr <range>', 'addresses of Services (default 10.96.0.0/16, or a free range)')
    .option('--cluster-domain <domain>', 'DNS domain of the cluster (default cluster.local)')
    .option('--virtual-address <ip>', "virtual IP held by the leader: a free address in the masters' subnet")
    .option('--encrypt-pod-traffic', 'encrypt pod traffic between nodes with WireGuard')
    .option('--san <name>', 'another name or address of the API, for its certificates; once for each', collect)
    .addOption(
      new Option(
        '--addons <names>',
        'add-ons to enable, or none (default: helm, and ingress if ports 80 and 443 are free)',
      )
        .env('TRIMAST_ADDONS')
        .argParser(commaSeparated),
    )
    .option(recoverAfterFlag, recoverAfterHelp, parseRecoverAfter)
    .option(
      '--from-backup <place>',
      'restore a backup file, or the newest intact one in a directory or s3://bucket/prefix',
    )
    .option('--keys <file>', 'the file from "trimast backup keys" (default: looked for beside the backup)')
    .option('--key <file>', "service-account.key of the backup's cluster, for its Secrets (default: looked for)")
    .option(...foregroundHelp);
  addBackupOptions(init, '/var/lib/trimast/backups on the leader').action(async (options) =>
    (await import('../commands/init.ts')).init(options),
  );
  program
    .command('join <master>')
    .description('join this host to a cluster as a worker or master, depending on the token')
    // From the environment where command lines are seen by others, or kept.
    .addOption(
      new Option('--token <token>', 'printed by "trimast init" and "trimast token create"')
        .env('TRIMAST_TOKEN')
        .makeOptionMandatory(),
    )
    .option(...nameHelp)
    .option(...addressHelp)
    .option('--worker', 'a master that runs pods, too')
    .option(...agentConfigHelp)
    .option(...nodeLabelHelp)
    .option(...nodeTaintHelp)
    .option(...foregroundHelp)
    .action(async (master: string, options) => (await import('../commands/join.ts')).join(master, options));
  program
    .command('leave')
    .description('drain this host and remove it from its cluster; refused if quorum would be lost')
    .option('--force', 'also delete pods without a controller, and override disruption budgets')
    .option('--yes', 'do not ask at a terminal whether volumes should stay behind')
    .option('--timeout <time>', 'time limit for the drain', '5m')
    .action(async (options) => (await import('../commands/leave.ts')).leave(options));
  program
    .command('reset')
    .description('remove all that "init" and "join" made on this machine, except backups, volumes and registry layers')
    .option('--force', 'also on a master that has not left')
    .option('--master-only', 'remove only the master and set its data aside; pods and volumes are not touched')
    .option('--delete-data', "also delete this machine's volumes, snapshots and registry layers")
    .action(async (options) => (await import('../commands/reset.ts')).reset(options));
  program
    .command('set-address [ip]')
    .description("after this machine's IP address has changed: update its configuration and certificates, and restart")
    .addOption(
      new Option('--token <token>', 'on a worker that is no master: from "trimast token create"').env('TRIMAST_TOKEN'),
    )
    .option('--master <address>', 'on a worker: where a master is now, if all that it knows have moved')
    .action(async (ip: string | undefined, options) =>
      (await import('../commands/set-address.ts')).setAddress(ip, options),
    );
  program
    .command('master-user')
    .description("show the account that this host's master runs as, or change it and restart the master")
    .addArgument(new Argument('[user]', 'its own system user, or root').choices(['trimast', 'root']))
    .option('--force', 'restart although another master is down')
    .action(async (user, options) => (await import('../commands/master-user.ts')).masterUser(user, options));
  program
    .command('prepare-master')
    .description("give the master's files to its user; its systemd unit runs this before each start")
    .action(async () => (await import('../commands/prepare-master.ts')).prepareMaster());
  program
    .command('run')
    .description('supervise the components of this host until SIGTERM, without systemd')
    .action(async () => (await import('../commands/run.ts')).run());
  addTokenCommands(program);
}

function addTokenCommands(program: Command): void {
  const token = program.command('token').description('join tokens: create, list, revoke');
  const load = () => import('../commands/token.ts');
  const command = (nameAndArgs: string, description: string) =>
    token
      .command(nameAndArgs)
      .description(description)
      .option('--kubeconfig <file>', "an administrator's (default: that of this master, else $KUBECONFIG)");
  command('create', 'create a token and print the join command')
    .option('--worker', 'for a worker (default)')
    .option('--master', 'for a master; this token grants full control of the cluster')
    .option('--ttl <time>', 'lifetime: 90m, 24h, 7d (default 24h, for a master 2h)')
    .action(async (_, own: Command) => (await load()).tokenCreate(own.optsWithGlobals()));
  command('list', 'list valid tokens')
    .option('-o, --output <format>', 'json')
    .action(async (_, own: Command) => (await load()).tokenList(own.optsWithGlobals()));
  command('revoke <token>', 'revoke by ID or whole token').action(async (id: string, _, own: Command) =>
    (await load()).tokenRevoke(id, own.optsWithGlobals()),
  );
}
