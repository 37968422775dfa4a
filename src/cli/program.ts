/** The command line: what there is and which options it takes. A command's code is loaded only when it is run. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { ownVersion, version } from './commands/version.ts';
import { groupCommands } from './help/groups.ts';
import { addMachineCommands } from './install/commands.ts';
import { addLoopCommands } from './loops/commands.ts';
import { parseRecoverAfter, recoverAfterFlag, recoverAfterHelp } from './recovery/recover-after.ts';

const memberHelp = 'a component by name, "leader" or "all-masters"';

function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('expected a whole number.');
  return value;
}

const collect = (value: string, before: string[] = []): string[] => [...before, value];

const commaSeparated = (value: string): string[] => value.split(',').filter((part) => part !== '');
const kubeconfigHelp = "an administrator's kubeconfig, for a remote cluster (default: $KUBECONFIG)";
const whichClusterHelp = `
Without --dir and --kubeconfig: the local cluster, else the cluster of this master, else $KUBECONFIG.`;
const disableHelp = 'turn off scheduler, controllers or single controllers (comma-separated)';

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

/** A command about the processes and files of a cluster that `up` made. */
function clusterCommand(program: Command, nameAndArgs: string, description: string): Command {
  return program.command(nameAndArgs).description(description).option('--dir <directory>', 'local cluster directory');
}

/** A command that also works on a master of a cluster of machines, and from anywhere with a kubeconfig (`src/cli/reach`). */
function anywhereCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description)
    .option('--kubeconfig <file>', kubeconfigHelp)
    .addHelpText('after', whichClusterHelp);
}

/** A command that begins with a master's disk: on a machine it is about that machine. A kubeconfig is taken only to say so. */
function diskCommand(program: Command, nameAndArgs: string, description: string): Command {
  return clusterCommand(program, nameAndArgs, description).addOption(new Option('--kubeconfig <file>').hideHelp());
}

function addClusterCommands(program: Command): void {
  clusterCommand(program, 'up', 'create a local cluster, or start its stopped components')
    .option('--masters <n>', 'number of masters (default 3); resizes an existing cluster', wholeNumber)
    .option('--workers <n>', 'workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'simulated nodes that run no containers (default 0)', wholeNumber)
    .option('--node-grace-seconds <n>', 'mark a silent node NotReady after this long (new clusters)', wholeNumber)
    .option('--eviction-seconds <n>', 'evict pods from a node NotReady this long (new clusters)', wholeNumber)
    .option('--scrub-seconds <n>', 'interval between checksum scrubs (default 600; new clusters)', wholeNumber)
    .option(recoverAfterFlag, `${recoverAfterHelp} (new clusters)`, parseRecoverAfter)
    .option('--certificate-minutes <n>', 'certificate lifetime (default 525600, a year; new clusters)', wholeNumber)
    .option('--apiserver-config <file>', 'auditing, OIDC, webhooks: "apiServer" of the masters, as JSON (new clusters)')
    .option('--agent-config <file>', 'evictions, logs, images, registries of the workers, as JSON (new clusters)')
    .option(
      '--cloud-provider <address>',
      'unix:PATH or HOST:PORT of a provider (docs/integrate/clouds.md; new clusters)',
    )
    .option(
      '--virtual-address <address>',
      'virtual IP held by the leader and used in the kubeconfig, or auto (new clusters)',
    )
    .option('--ip-family <family>', 'ipv4, ipv6 or dual, for hosts, pods and Services (default ipv4; new clusters)')
    .option('--disable <parts>', `${disableHelp} (new clusters)`, commaSeparated)
    .option('--backup-schedule <when>', 'backup interval such as 6h, or a cron schedule in UTC (new clusters)')
    .option('--backup-to <place>', 'directory or s3://bucket/prefix (default: backups in the cluster directory)')
    .option('--backup-keep <n>', 'number of backups to keep (default 7)', wholeNumber)
    .option('--s3-endpoint <url>', 'S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon)')
    .option('--s3-region <name>', 'default: $AWS_REGION, else us-east-1')
    .option('--s3-credentials <file>', 'AWS_ACCESS_KEY_ID=... lines or an AWS credentials file (default: environment)')
    .action(async (_, command: Command) => (await import('./commands/up.ts')).up(command.optsWithGlobals()));
  clusterCommand(program, 'down', 'stop the local cluster')
    .option('--purge', 'remove its data too')
    .action(async (_, command: Command) => (await import('./commands/down.ts')).down(command.optsWithGlobals()));
  anywhereCommand(program, 'status', 'show components, the leader and replication progress')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await import('./commands/status.ts')).status(command.optsWithGlobals()));
  anywhereCommand(program, 'doctor', 'check disks, ports, MTU, clocks, firewalls, certificates and backups')
    .option('--bundle [file]', 'also write a support archive without secrets (.tar.gz)')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await import('./commands/doctor.ts')).doctor(command.optsWithGlobals()));
  anywhereCommand(program, 'ui', 'open the dashboard in your browser, signed in, or print its address')
    .option('--no-open', 'only print the address')
    .action(async (_, command: Command) => (await import('./commands/ui.ts')).ui(command.optsWithGlobals()));
  anywhereCommand(program, 'upgrade', 'rolling restart of masters and agents into the installed version')
    .option('--all', 'also restart components that are up to date')
    .option('--timeout <time>', 'time for each component of a multi-host cluster to become healthy', '2m')
    .action(async (_, command: Command) => (await import('./commands/upgrade.ts')).upgrade(command.optsWithGlobals()));
  const image = program
    .command('image')
    .description('container images of the workers: list, where, prefetch, push, load');
  const imageCommand = (nameAndArgs: string, description: string) => anywhereCommand(image, nameAndArgs, description);
  const load = () => import('./commands/image.ts');
  imageCommand('list', 'list images with their sizes and nodes')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).imageList(command.optsWithGlobals()));
  imageCommand('where <image>', 'list the nodes that have an image')
    .option('-o, --output <format>', 'json')
    .action(async (name: string, _, command: Command) => (await load()).imageWhere(name, command.optsWithGlobals()));
  imageCommand('prefetch <image>', 'pull an image onto nodes before a pod needs it')
    .option('--nodes <names>', 'only these (default: all)', commaSeparated)
    .option('--secret <name>', 'pull secret of the namespace')
    .option('--service-account <name>', 'use the pull secrets of this service account')
    .option('-n, --namespace <name>', 'namespace')
    .action(async (name: string, _, command: Command) => (await load()).imagePrefetch(name, command.optsWithGlobals()));
  imageCommand('push <source> [name]', "push an archive or an OCI layout directory to the cluster's registry")
    .option('--node <name>', 'SOURCE is an image that this node has, on this machine')
    .option('-n, --namespace <name>', 'namespace, for a name that has none')
    .action(async (source: string, name: string | undefined, _, command: Command) =>
      (await import('./commands/image-push.ts')).imagePush(source, name, command.optsWithGlobals()),
    );
  clusterCommand(image, 'load <file>', 'import an OCI or Docker archive into every worker')
    .option('--nodes <names>', 'only into these', commaSeparated)
    .option('--name <reference>', 'name for the image, when the archive has only one')
    .action(async (file: string, _, command: Command) =>
      (await import('./commands/image-load.ts')).imageLoad(file, command.optsWithGlobals()),
    );
}

function addBackupCommands(program: Command): void {
  diskCommand(
    program,
    'recover',
    'recover from permanent loss of quorum; in a multi-host cluster, run it on the surviving master',
  )
    .option('--dry-run', 'show the surviving data and the plan')
    .option('--from <directory>', 'start from this data, current or set aside (default: the most advanced)')
    .option('--yes', 'skip the confirmation')
    .action(async (_, command: Command) => (await import('./commands/recover.ts')).recover(command.optsWithGlobals()));
  program
    .command('downgrade-log <data-directory>')
    .description("make a stopped master's log readable for the earlier version, to go back from an unfinished upgrade")
    .action(async (dataDir: string) => (await import('./commands/downgrade-log.ts')).downgradeLogCommand(dataDir));
  const member = program.command('member').description('masters: list, add, remove, replace, promote');
  const load = () => import('./commands/member.ts');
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
  anywhereCommand(member, 'promote <name>', 'promote a learner').action(async (name: string, _, command: Command) =>
    (await load()).memberPromote(name, command.optsWithGlobals()),
  );
  const encryption = program.command('encryption').description('encryption at rest: status, rotate');
  anywhereCommand(encryption, 'status', 'show encrypted kinds, their keys and re-encryption progress')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('./commands/encryption.ts')).encryptionStatus(command.optsWithGlobals()),
    );
  anywhereCommand(encryption, 'rotate', 'create a new data key and re-encrypt stored objects without downtime').action(
    async (_, command: Command) =>
      (await import('./commands/encryption.ts')).encryptionRotate(command.optsWithGlobals()),
  );
  const backup = program.command('backup').description('backups of the cluster state: create, list, verify, restore');
  const placed = (nameAndArgs: string, description: string, command = anywhereCommand) =>
    command(backup, nameAndArgs, description)
      .option('--s3-endpoint <url>', 'S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon)')
      .option('--s3-region <name>', 'default: $AWS_REGION, else us-east-1')
      .option(
        '--s3-credentials <file>',
        'AWS_ACCESS_KEY_ID=... lines or an AWS credentials file (default: environment)',
      );
  const to = [
    '--to <place>',
    "directory or s3://bucket/prefix (default: as scheduled, else the cluster's backups; with a kubeconfig, here)",
  ] as const;
  placed('create', 'take a consistent backup of a running cluster')
    .option(...to)
    .option('--compression <name>', 'none, gzip or zstd', 'zstd')
    .option('--with-keys', 'also write the CA, all other keys and the configuration to NAME.keys')
    .action(async (_, command: Command) =>
      (await import('./commands/backup.ts')).backupCreate(command.optsWithGlobals()),
    );
  placed('list', 'list backups')
    .option(...to)
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('./commands/backup.ts')).backupList(command.optsWithGlobals()),
    );
  placed('verify <file>', 'read a whole backup and verify its checksums').action(
    async (file: string, _, command: Command) =>
      (await import('./commands/backup.ts')).backupVerify(file, command.optsWithGlobals()),
  );
  placed(
    'restore <file>',
    'restore a backup into a new or stopped cluster (on new hosts, use "init --from-backup")',
    diskCommand,
  )
    .option('--masters <n>', 'masters of a new cluster (default 3)', wholeNumber)
    .option('--workers <n>', 'workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'hollow nodes of a new cluster (default 0)', wholeNumber)
    .option('--replace', 'move existing data aside')
    .option('--key <file>', "service-account.key of the backup's cluster, for its Secrets (default: looked for)")
    .action(async (file: string, _, command: Command) =>
      (await import('./commands/backup-restore.ts')).backupRestore(file, command.optsWithGlobals()),
    );
}

function addMemberCommands(program: Command): void {
  clusterCommand(program, 'start <member>', `start ${memberHelp}`).action(async (member: string, _, command: Command) =>
    (await import('./commands/start.ts')).start(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'stop <member>', 'stop a component').action(async (member: string, _, command: Command) =>
    (await import('./commands/stop.ts')).stop(member, command.optsWithGlobals()),
  );
  clusterCommand(
    program,
    'restart <member>',
    'restart a component; "all-masters" is a rolling restart, leader last',
  ).action(async (member: string, _, command: Command) =>
    (await import('./commands/restart.ts')).restart(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'kill <member>', 'send SIGKILL').action(async (member: string, _, command: Command) =>
    (await import('./commands/kill.ts')).kill(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'pause <member>', 'send SIGSTOP').action(async (member: string, _, command: Command) =>
    (await import('./commands/pause.ts')).pause(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'resume <member>', 'send SIGCONT').action(async (member: string, _, command: Command) =>
    (await import('./commands/pause.ts')).resume(member, command.optsWithGlobals()),
  );
  anywhereCommand(
    program,
    'logs [name] [file]',
    'print the log of a local component or a pod; without a name, of many pods',
  )
    .option('-f, --follow', 'stream new lines')
    .option('--tail <n>', 'only the last lines', wholeNumber)
    .option('--pretty', 'components: text instead of JSON')
    .option('-n, --namespace <name>', 'pods: their namespace')
    .option('-c, --container <name>', 'pods: the container')
    .option('-p, --previous', 'pods: the container before its last restart')
    .option('-l, --selector <labels>', 'many pods: by their labels')
    .option('-A, --all-namespaces', 'many pods: of all namespaces')
    .option('--since <time>', 'many pods: not older than 90s, 10m or 1h')
    .option('--grep <pattern>', 'many pods: only lines that match (RE2)')
    .option(
      '--input <file>',
      'logs test -f PIPELINE.yaml --input LINES.log: what a LogPipeline would send of these lines',
    )
    .action(async (name: string | undefined, file: string | undefined, _, command: Command) =>
      (await import('./commands/logs.ts')).logs(name, file, command.optsWithGlobals()),
    );
}

function addChaosCommands(program: Command): void {
  const chaos = program.command('chaos').description('inject faults into a running cluster and check consistency');
  anywhereCommand(chaos, 'run', 'run clients under seeded faults, then check their history')
    .option('--duration <time>', 'such as 90s, 10m, 1h', '60s')
    .option('--faults <kinds>', 'comma-separated kinds, all or none; an unknown kind lists them')
    .option('--every <time>', 'mean time from one fault to the next', '5s')
    .option('--max-gap <time>', 'fail if no write is acknowledged for longer than this (default: 15s)')
    .option('--rate <n>', 'operations a second, of all clients together', wholeNumber, 150)
    .option('--clients <n>', 'concurrent clients', wholeNumber, 12)
    .option('--api <names>', 'kubernetes, etcd or both, comma-separated (default: all that are served)')
    .option('--seed <n>', 'seed of the fault schedule (default: random, and printed)', wholeNumber)
    .option('--report <directory>', 'directory for report.html and report.json (default: in the cluster directory)')
    .action(async (_, command: Command) => (await import('./commands/chaos.ts')).chaosRun(command.optsWithGlobals()));
}

function addApiCommands(program: Command): void {
  clusterCommand(program, 'kubectl [args...]', 'the kubectl on PATH, for this cluster')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .action(async (args: string[], _, command: Command) =>
      (await import('./commands/kubectl.ts')).kubectl(args, command.optsWithGlobals()),
    );
  const apiCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(program, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  apiCommand('apply', 'create or change objects')
    .requiredOption('-f, --filename <file>', 'manifest, folder, or - for standard input; may be repeated', collect)
    .action(async (_, command: Command) => (await import('./commands/apply.ts')).apply(command.optsWithGlobals()));
  apiCommand('get <resource> [name]', 'show objects')
    .option('-o, --output <format>', 'wide, json or yaml')
    .option('-l, --selector <labels>', 'label selector')
    .option('-A, --all-namespaces', 'of every namespace')
    .action(async (resource: string, name: string | undefined, _, command: Command) =>
      (await import('./commands/get.ts')).get(resource, name, command.optsWithGlobals()),
    );
  apiCommand('delete [resource] [names...]', 'delete objects')
    .option('-f, --filename <file>', 'manifest, folder, or -; may be repeated', collect)
    .option('--grace-period <seconds>', 'time to end in', wholeNumber)
    .option('--ignore-not-found', 'what is gone already is fine')
    .action(async (resource: string | undefined, names: string[], _, command: Command) =>
      (await import('./commands/delete.ts')).deleteObjects(resource, names, command.optsWithGlobals()),
    );
  apiCommand('scale <resource> [name]', 'set the number of replicas')
    .requiredOption('--replicas <n>', 'how many', wholeNumber)
    .action(async (resource: string, name: string | undefined, _, command: Command) =>
      (await import('./commands/scale.ts')).scale(resource, name, command.optsWithGlobals()),
    );
  apiCommand('explain <pod>', "explain a scheduling decision: each plugin's result for each node")
    .option('-o, --output <format>', 'json')
    .action(async (pod: string, _, command: Command) =>
      (await import('./commands/explain.ts')).explain(pod, command.optsWithGlobals()),
    );
  addVolumeCommands(program);
  const net = program.command('net').description('network diagnostics: explain, check');
  anywhereCommand(net, 'explain <target>', 'trace a packet to a pod, Service or IP, with an optional :PORT')
    .option('-n, --namespace <name>', 'namespace')
    .option('--from <pod>', 'source pod, NAME or NAMESPACE/NAME (default: a client outside the cluster)')
    .option('--protocol <name>', 'tcp, udp or sctp', 'tcp')
    .action(async (target: string, _, command: Command) =>
      (await import('./commands/net-explain.ts')).netExplain(target, command.optsWithGlobals()),
    );
  anywhereCommand(net, 'check', 'test connectivity between workers, pods, DNS and a Service').action(
    async (_, command: Command) => (await import('./commands/net-check.ts')).netCheck(command.optsWithGlobals()),
  );
}

function addVolumeCommands(program: Command): void {
  const volume = program.command('volume').description('persistent volumes: list, explain, snapshot, restore, give-up');
  const load = () => import('./commands/volume.ts');
  const volumeCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(volume, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  volumeCommand('list', 'list claims with their usage, node, pods and newest snapshot')
    .option('-A, --all-namespaces', 'of every namespace')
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
    .option('--class <name>', "VolumeSnapshotClass (default: the default one of the volume's driver)")
    .action(async (claim: string, _, command: Command) =>
      (await load()).volumeSnapshot(claim, command.optsWithGlobals()),
    );
  volumeCommand('restore <snapshot> [claim]', 'create a claim from a snapshot (default: with the same name)').action(
    async (snapshot: string, claim: string | undefined, _, command: Command) =>
      (await load()).volumeRestore(snapshot, claim, command.optsWithGlobals()),
  );
  anywhereCommand(
    volume,
    'give-up <node>',
    'abandon the volumes of a permanently lost node and recreate their claims empty',
  )
    .option('--yes', 'skip the confirmation')
    .action(async (node: string, _, command: Command) => (await load()).volumeGiveUp(node, command.optsWithGlobals()));
}

function addProjectCommands(program: Command): void {
  const scriptCommand = (name: string, description: string) =>
    program.command(`${name} [args...]`).description(description).allowUnknownOption().passThroughOptions();
  scriptCommand('test', 'run checks and tests; narrow with --unit or --e2e, or add --full').action(
    async (args: string[]) => (await import('./commands/test.ts')).test(args),
  );
  scriptCommand('bench', 'list the benchmarks, or run one').action(async ([name, ...args]: string[]) =>
    (await import('./commands/bench.ts')).bench(name, args),
  );
  scriptCommand('sim', 'run the deterministic Raft simulator')
    .helpOption(false)
    .action(async (args: string[]) => (await import('./commands/sim.ts')).sim(args));
  program
    .command('package')
    .description('build a self-contained Debian package and archive')
    .option('--out <directory>', 'output directory (default: packages in the repository)')
    .addOption(
      new Option('--arch <name>', 'target CPU architecture (default: that of this host)').choices(['x64', 'arm64']),
    )
    .option('--version <text>', 'default: of package.json')
    .option('--quick', 'compress less, to build faster')
    .action(async (options) => (await import('./commands/package.ts')).makePackages(options));
  program.command('version').description('versions of trimast and Node.js').action(version);
}

function addLongRunningCommands(program: Command): void {
  const longRunning = (name: string, description: string) =>
    program.command(name).description(description).requiredOption('--config <file>', 'its configuration, as JSON');
  longRunning('master', 'run one replica of the control plane')
    .option('--disable <parts>', disableHelp, commaSeparated)
    .action(async (options: { config: string; disable?: string[] }) =>
      (await import('./commands/master.ts')).master(options),
    );
  longRunning('agent', 'run a node agent').action(async (options: { config: string }) =>
    (await import('./commands/agent.ts')).agent(options),
  );
  longRunning('lb', 'run the API load balancer').action(async (options: { config: string }) =>
    (await import('./commands/lb.ts')).lb(options),
  );
}

function addCertificateCommands(program: Command): void {
  const load = () => import('./commands/certs.ts');
  const certs = anywhereCommand(program, 'certs', 'list certificates with expiry and issuer; renew them; rotate the CA')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).certsList(command.optsWithGlobals()));
  anywhereCommand(certs, 'renew', 'renew all component certificates now (normally automatic)').action(
    async (_, command: Command) => (await load()).certsRenew(command.optsWithGlobals()),
  );
  certs
    .command('enrol <master>')
    .description('get a new certificate for a worker whose certificate has expired')
    .requiredOption('--token <token>', 'from "trimast token create"')
    .option('--config <file>', 'agent configuration (default /etc/trimast/agent.json)')
    .action(async (master: string, _, command: Command) =>
      (await import('./commands/certs-enrol.ts')).certsEnrol(master, command.optsWithGlobals()),
    );
  const authority = certs.command('authority').description('rotate the cluster CA without downtime');
  anywhereCommand(authority, 'replace', 'replace the CA with a generated one or your own')
    .option('--certificate <file>', 'PEM: your CA certificate, followed by its chain')
    .option('--key <file>', 'PEM: its key, RSA or ECDSA')
    .option('--keep-old', 'keep trusting the old CA until "drop-old"')
    .action(async (_, command: Command) => (await load()).authorityReplace(command.optsWithGlobals()));
  anywhereCommand(authority, 'follow', 'show the progress of a CA rotation until it finishes').action(
    async (_, command: Command) => (await load()).authorityFollow(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'drop-old', 'stop trusting the old CA').action(async (_, command: Command) =>
    (await load()).authorityDropOld(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'take-back', 'cancel the rotation, before the new CA issues').action(
    async (_, command: Command) => (await load()).authorityTakeBack(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'skip <names...>', 'do not wait for these offline components').action(
    async (names: string[], _, command: Command) => (await load()).authoritySkip(names, command.optsWithGlobals()),
  );
}

function addPkiCommands(program: Command): void {
  const pki = program.command('pki').description('issue certificates for users and manual installations');
  const folder = (name: string, description: string) =>
    pki.command(name).description(description).option('--pki <directory>', 'certificate directory', 'pki');
  const issue = (name: string, description: string) =>
    folder(name, description)
      .option('--address <address>', 'IP address or DNS name; once for each', collect)
      .option('--days <n>', 'days until it expires (default 365)', wholeNumber)
      .option('--force', 'replace a certificate that is still valid');
  addCertificateCommands(program);
  const load = () => import('./commands/pki.ts');
  clusterCommand(pki, 'renew', 'reissue all certificates of a local cluster').action(async (_, command: Command) =>
    (await import('./commands/pki-renew.ts')).pkiRenew(command.optsWithGlobals()),
  );
  folder('init', 'make the CA and the key for service-account tokens')
    .option('--name <name>', 'name of the cluster', 'trimast')
    .action(async (options) => (await load()).pkiInit(options));
  issue('issue-master <name>', 'certificate of a master')
    .option('--cluster-domain <domain>', 'DNS domain of the cluster', 'cluster.local')
    .option(
      '--service-cidr <range>',
      'addresses of Services, as in master.json; pods use the first one',
      '10.96.0.0/16',
    )
    .action(async (name: string, options) => (await load()).pkiIssueMaster(name, options));
  issue('issue-agent <node>', 'certificate of a node').action(async (name: string, options) =>
    (await load()).pkiIssueAgent(name, options),
  );
  issue('issue-lb <name>', 'certificate of a load balancer').action(async (name: string, options) =>
    (await load()).pkiIssueLoadBalancer(name, options),
  );
  issue('issue-user <name>', 'client certificate of a user')
    .option('--group <group>', 'group, such as system:masters; once for each', collect)
    .option('--server <address>', 'also write a kubeconfig for this API server')
    .option('--cluster-name <name>', 'name of the cluster in the kubeconfig', 'trimast')
    .action(async (name: string, options) => (await load()).pkiIssueUser(name, options));
}
