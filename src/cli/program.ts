/** The command line: what there is and which options it takes. A command's code is loaded only when it is run. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { ownVersion, version } from './commands/version.ts';
import { addLoopCommands } from './loops/commands.ts';
import { addMachineCommands } from './machine/commands.ts';
import { parseRecoverAfter, recoverAfterFlag, recoverAfterHelp } from './recovery/recover-after.ts';

const memberHelp = 'a name of "trimast status", "leader" or "all-masters"';

function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new InvalidArgumentError('expected a whole number.');
  return value;
}

const collect = (value: string, before: string[] = []): string[] => [...before, value];

const commaSeparated = (value: string): string[] => value.split(',').filter((part) => part !== '');
const kubeconfigHelp = "a cluster on machines of its own, from anywhere: an administrator's (default: $KUBECONFIG)";
const whichClusterHelp = `
Without --dir and --kubeconfig: the cluster that "up" made here, else that of which this machine is a master, else that of $KUBECONFIG.`;
const disableHelp = 'scheduler, controllers or single controllers that others play, with commas between';

/** What it cannot use, and help that it has printed, end in a CommanderError. */
export function createProgram(): Command {
  const program = new Command('trimast')
    .description('A Kubernetes-compatible, highly available control plane with its own Raft inside.')
    .option(
      '--dir <folder>',
      'folder of the cluster (default: $TRIMAST_DIR, else .trimast in the repository or your home)',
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
  return program;
}

/** A command about the processes and files of a cluster that `up` made. */
function clusterCommand(program: Command, nameAndArgs: string, description: string): Command {
  return program.command(nameAndArgs).description(description).option('--dir <folder>', 'folder of the cluster');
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
  program.commandsGroup('Cluster on this machine:');
  clusterCommand(program, 'up', 'make a cluster, or start whatever of it is not running')
    .option('--masters <n>', 'masters (default 3); a cluster that is there grows or shrinks', wholeNumber)
    .option('--workers <n>', 'workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'nodes without containers that one more process plays (default 0)', wholeNumber)
    .option('--node-grace-seconds <n>', 'a silent node is not ready after this long (new clusters)', wholeNumber)
    .option('--eviction-seconds <n>', 'pods leave a node not ready for this long (new clusters)', wholeNumber)
    .option(
      '--scrub-seconds <n>',
      'pause between two searches for damaged data (default 600; new clusters)',
      wholeNumber,
    )
    .option(recoverAfterFlag, `${recoverAfterHelp} (new clusters)`, parseRecoverAfter)
    .option('--certificate-minutes <n>', 'life of certificates (default 525600, a year; new clusters)', wholeNumber)
    .option('--apiserver-config <file>', 'auditing, OIDC, webhooks: "apiServer" of the masters, as JSON (new clusters)')
    .option('--agent-config <file>', 'evictions, logs, images, registries of the workers, as JSON (new clusters)')
    .option(
      '--cloud-provider <address>',
      'unix:PATH or HOST:PORT of a provider (docs/integrate/clouds.md; new clusters)',
    )
    .option(
      '--virtual-address <address>',
      'an address that the leading master has, or auto; kubectl then uses it (new clusters)',
    )
    .option(
      '--ip-family <family>',
      'ipv4, ipv6 or dual: what hosts, pods and Services have (default ipv4; new clusters)',
    )
    .option('--disable <parts>', `${disableHelp} (new clusters)`, commaSeparated)
    .option('--backup-schedule <when>', 'the leader makes backups: 6h, or cron fields in UTC (new clusters)')
    .option('--backup-to <place>', 'folder or s3://bucket/prefix (default: backups in the folder of the cluster)')
    .option('--backup-keep <n>', 'how many are kept (default 7)', wholeNumber)
    .option('--s3-endpoint <url>', 'S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon)')
    .option('--s3-region <name>', 'default: $AWS_REGION, else us-east-1')
    .option('--s3-credentials <file>', 'AWS_ACCESS_KEY_ID=... lines or an AWS credentials file (default: environment)')
    .action(async (_, command: Command) => (await import('./commands/up.ts')).up(command.optsWithGlobals()));
  clusterCommand(program, 'down', 'end everything of the cluster')
    .option('--purge', 'remove its data too')
    .action(async (_, command: Command) => (await import('./commands/down.ts')).down(command.optsWithGlobals()));
  anywhereCommand(program, 'status', 'members, who leads, how far each replica is')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await import('./commands/status.ts')).status(command.optsWithGlobals()));
  anywhereCommand(
    program,
    'ui',
    'open the dashboard in your browser, signed in; prints its address where there is none',
  )
    .option('--no-open', 'only print the address')
    .action(async (_, command: Command) => (await import('./commands/ui.ts')).ui(command.optsWithGlobals()));
  anywhereCommand(
    program,
    'upgrade',
    'begin every master and worker again as the program that is installed now, one after the other',
  )
    .option('--all', 'also those that run it already')
    .option('--timeout <time>', 'for each member on a machine of its own, to be as good as before', '2m')
    .action(async (_, command: Command) => (await import('./commands/upgrade.ts')).upgrade(command.optsWithGlobals()));
  const image = program
    .command('image')
    .description('container images of the workers: list, where, prefetch, push, load');
  const imageCommand = (nameAndArgs: string, description: string) => anywhereCommand(image, nameAndArgs, description);
  const load = () => import('./commands/image.ts');
  imageCommand('list', 'images, how large they are, and which nodes have them')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).imageList(command.optsWithGlobals()));
  imageCommand('where <image>', 'which nodes have it')
    .option('-o, --output <format>', 'json')
    .action(async (name: string, _, command: Command) => (await load()).imageWhere(name, command.optsWithGlobals()));
  imageCommand('prefetch <image>', 'have nodes pull it now, before a pod needs it')
    .option('--nodes <names>', 'only these (default: all)', commaSeparated)
    .option('--secret <name>', 'pull secret of the namespace')
    .option('--service-account <name>', 'whose pull secrets are used')
    .option('-n, --namespace <name>', 'namespace')
    .action(async (name: string, _, command: Command) => (await load()).imagePrefetch(name, command.optsWithGlobals()));
  imageCommand(
    'push <source> [name]',
    "put an image into the cluster's registry: an archive, or a folder in the OCI layout",
  )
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
  program.commandsGroup('Safety:');
  diskCommand(
    program,
    'recover',
    'bring back a cluster whose masters have lost their majority for good; of machines, on the one whose disk is left',
  )
    .option('--dry-run', 'show what is left and what would be done')
    .option('--from <directory>', 'start from this data, current or set aside (default: the most advanced)')
    .option('--yes', 'do not ask')
    .action(async (_, command: Command) => (await import('./commands/recover.ts')).recover(command.optsWithGlobals()));
  const member = program.command('member').description('masters: list, add, remove, replace, promote');
  const load = () => import('./commands/member.ts');
  anywhereCommand(member, 'list', 'who is a member, who votes, how far each is')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).memberList(command.optsWithGlobals()));
  anywhereCommand(
    member,
    'add [name]',
    'one master more; it votes as soon as it has caught up. Of machines: prints what to run on the new one',
  ).action(async (name: string | undefined, _, command: Command) =>
    (await load()).memberAdd(name, command.optsWithGlobals()),
  );
  anywhereCommand(
    member,
    'remove <name>',
    'one master less, also a dead one; refused when the rest could not work',
  ).action(async (name: string, _, command: Command) => (await load()).memberRemove(name, command.optsWithGlobals()));
  anywhereCommand(member, 'replace <name>', 'a new master takes the place of one that is dead, in one step')
    .option('--by <name>', 'name of the new one')
    .action(async (name: string, _, command: Command) => (await load()).memberReplace(name, command.optsWithGlobals()));
  anywhereCommand(member, 'promote <name>', 'make a learner vote').action(async (name: string, _, command: Command) =>
    (await load()).memberPromote(name, command.optsWithGlobals()),
  );
  const encryption = program.command('encryption').description('how objects are encrypted where they are stored');
  anywhereCommand(encryption, 'status', 'which kinds, with which key, and how much is still to be encrypted')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('./commands/encryption.ts')).encryptionStatus(command.optsWithGlobals()),
    );
  anywhereCommand(
    encryption,
    'rotate',
    'a new key for Secrets; everything is written anew while the cluster works',
  ).action(async (_, command: Command) =>
    (await import('./commands/encryption.ts')).encryptionRotate(command.optsWithGlobals()),
  );
  const backup = program
    .command('backup')
    .description('the state of the cluster as a file: create, list, verify, restore');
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
    "folder or s3://bucket/prefix (default: as on schedule, else the cluster's own folder, or this one with a kubeconfig)",
  ] as const;
  placed('create', 'make one while the cluster runs: everything acknowledged so far, at one revision')
    .option(...to)
    .option('--compression <name>', 'none, gzip or zstd', 'zstd')
    .option(
      '--with-keys',
      'beside it a file with the CA and all other keys, which a restore elsewhere then goes on with',
    )
    .action(async (_, command: Command) =>
      (await import('./commands/backup.ts')).backupCreate(command.optsWithGlobals()),
    );
  placed('list', 'what is there')
    .option(...to)
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) =>
      (await import('./commands/backup.ts')).backupList(command.optsWithGlobals()),
    );
  placed('verify <file>', 'read one to its end and compare every checksum').action(
    async (file: string, _, command: Command) =>
      (await import('./commands/backup.ts')).backupVerify(file, command.optsWithGlobals()),
  );
  placed(
    'restore <file>',
    'make a new cluster, or one that is down, begin with the state of a backup (new machines: "init --from-backup")',
    diskCommand,
  )
    .option('--masters <n>', 'masters of a new cluster (default 3)', wholeNumber)
    .option('--workers <n>', 'workers of a new cluster (default 2)', wholeNumber)
    .option('--hollow <n>', 'hollow nodes of a new cluster (default 0)', wholeNumber)
    .option('--replace', 'move data that is there aside')
    .option('--key <file>', "service-account.key of the backup's cluster, for its Secrets (default: looked for)")
    .action(async (file: string, _, command: Command) =>
      (await import('./commands/backup-restore.ts')).backupRestore(file, command.optsWithGlobals()),
    );
}

function addMemberCommands(program: Command): void {
  program.commandsGroup('Members:');
  clusterCommand(program, 'start <member>', `start ${memberHelp}`).action(async (member: string, _, command: Command) =>
    (await import('./commands/start.ts')).start(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'stop <member>', 'SIGTERM, and wait').action(async (member: string, _, command: Command) =>
    (await import('./commands/stop.ts')).stop(member, command.optsWithGlobals()),
  );
  clusterCommand(
    program,
    'restart <member>',
    'stop and start; "all-masters" one after the other, the leader last',
  ).action(async (member: string, _, command: Command) =>
    (await import('./commands/restart.ts')).restart(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'kill <member>', 'SIGKILL').action(async (member: string, _, command: Command) =>
    (await import('./commands/kill.ts')).kill(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'pause <member>', 'SIGSTOP').action(async (member: string, _, command: Command) =>
    (await import('./commands/pause.ts')).pause(member, command.optsWithGlobals()),
  );
  clusterCommand(program, 'resume <member>', 'SIGCONT').action(async (member: string, _, command: Command) =>
    (await import('./commands/pause.ts')).resume(member, command.optsWithGlobals()),
  );
  anywhereCommand(
    program,
    'logs [name] [file]',
    "a member's log; when no member has that name, a pod's; without a name those of many pods",
  )
    .option('-f, --follow', 'go on as lines come')
    .option('--tail <n>', 'only the last lines', wholeNumber)
    .option('--pretty', 'members: text instead of JSON')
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
  const chaos = program
    .command('chaos')
    .description('break a running cluster on purpose, and judge what its clients saw');
  anywhereCommand(chaos, 'run', 'clients at work, faults by a seeded plan, then every check')
    .option('--duration <time>', 'such as 90s, 10m, 1h', '60s')
    .option('--faults <kinds>', 'kinds with commas between; a wrong one lists them')
    .option('--every <time>', 'mean time from one fault to the next', '5s')
    .option('--rate <n>', 'operations a second, of all clients together', wholeNumber, 150)
    .option('--clients <n>', 'clients at a time', wholeNumber, 12)
    .option('--api <names>', 'kubernetes, etcd or both with a comma between (default: what the cluster has)')
    .option('--seed <n>', 'the same faults in the same order (default: chosen and told)', wholeNumber)
    .option('--report <folder>', 'where report.html and report.json go (default: in the folder of the cluster)')
    .action(async (_, command: Command) => (await import('./commands/chaos.ts')).chaosRun(command.optsWithGlobals()));
}

function addApiCommands(program: Command): void {
  program.commandsGroup('Kubernetes API:');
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
  apiCommand(
    'explain <pod>',
    'why a pod waits, or why it is where it is: what each plugin of the scheduler says of each node',
  )
    .option('-o, --output <format>', 'json')
    .action(async (pod: string, _, command: Command) =>
      (await import('./commands/explain.ts')).explain(pod, command.optsWithGlobals()),
    );
  addVolumeCommands(program);
  const net = program.command('net').description('the network: explain where a packet goes, check that all is reached');
  anywhereCommand(
    net,
    'explain <target>',
    'POD, SERVICE or IP, with :PORT or without: where a packet goes, and why it is dropped',
  )
    .option('-n, --namespace <name>', 'namespace')
    .option('--from <pod>', 'who sends it, NAME or NAMESPACE/NAME (default: somebody outside of the cluster)')
    .option('--protocol <name>', 'tcp, udp or sctp', 'tcp')
    .action(async (target: string, _, command: Command) =>
      (await import('./commands/net-explain.ts')).netExplain(target, command.optsWithGlobals()),
    );
  anywhereCommand(
    net,
    'check',
    'from every worker to every other, to its pods, to the DNS and a Service: a small matrix',
  ).action(async (_, command: Command) =>
    (await import('./commands/net-check.ts')).netCheck(command.optsWithGlobals()),
  );
}

function addVolumeCommands(program: Command): void {
  const volume = program
    .command('volume')
    .description('volumes of claims: list, explain, snapshot, restore; give up those of a lost node');
  const load = () => import('./commands/volume.ts');
  const volumeCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(volume, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  volumeCommand('list', 'claims, how full they are, where their data lies, who uses them, and their newest snapshot')
    .option('-A, --all-namespaces', 'of every namespace')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).volumeList(command.optsWithGlobals()));
  volumeCommand(
    'explain <name>',
    'of a claim, volume or snapshot: where the data lies, who uses it, why it waits, and what to do',
  )
    .option('-o, --output <format>', 'json')
    .action(async (name: string, _, command: Command) => (await load()).volumeExplain(name, command.optsWithGlobals()));
  volumeCommand('snapshot <claim>', 'keep its data as it is now')
    .option('--name <name>', "the snapshot's (default: the claim's, with the time)")
    .option('--class <name>', "VolumeSnapshotClass (default: the default one of the volume's driver)")
    .action(async (claim: string, _, command: Command) =>
      (await load()).volumeSnapshot(claim, command.optsWithGlobals()),
    );
  volumeCommand(
    'restore <snapshot> [claim]',
    'a new claim with the data of a snapshot (default: of the same name)',
  ).action(async (snapshot: string, claim: string | undefined, _, command: Command) =>
    (await load()).volumeRestore(snapshot, claim, command.optsWithGlobals()),
  );
  anywhereCommand(
    volume,
    'give-up <node>',
    'of a machine that is gone for good: its volumes are lost, and their claims begin anew, empty, elsewhere',
  )
    .option('--yes', 'do not ask')
    .action(async (node: string, _, command: Command) => (await load()).volumeGiveUp(node, command.optsWithGlobals()));
}

function addProjectCommands(program: Command): void {
  program.commandsGroup('Project:');
  const scriptCommand = (name: string, description: string) =>
    program.command(`${name} [args...]`).description(description).allowUnknownOption().passThroughOptions();
  scriptCommand('test', 'every check and test; --unit or --e2e [FILTER] for a part').action(async (args: string[]) =>
    (await import('./commands/test.ts')).test(args),
  );
  scriptCommand('bench', 'benchmarks: the list, or one of them').action(async ([name, ...args]: string[]) =>
    (await import('./commands/bench.ts')).bench(name, args),
  );
  scriptCommand('sim', 'the simulator of the consensus core')
    .helpOption(false)
    .action(async (args: string[]) => (await import('./commands/sim.ts')).sim(args));
  program
    .command('package')
    .description('a Debian package and an archive that hold everything')
    .option('--out <folder>', 'where they go (default: packages in the repository)')
    .addOption(
      new Option('--arch <name>', 'of the machines that they are for (default: of this one)').choices(['x64', 'arm64']),
    )
    .option('--version <text>', 'default: of package.json')
    .option('--quick', 'larger files in a few seconds')
    .action(async (options) => (await import('./commands/package.ts')).makePackages(options));
  program.command('version').description('versions of trimast and Node.js').action(version);
}

function addLongRunningCommands(program: Command): void {
  program.commandsGroup('Programs that "up" starts, also for machines of their own:');
  const longRunning = (name: string, description: string) =>
    program.command(name).description(description).requiredOption('--config <file>', 'its configuration, as JSON');
  longRunning('master', 'one replica of the control plane')
    .option('--disable <parts>', disableHelp, commaSeparated)
    .action(async (options: { config: string; disable?: string[] }) =>
      (await import('./commands/master.ts')).master(options),
    );
  longRunning('agent', 'the agent of a node').action(async (options: { config: string }) =>
    (await import('./commands/agent.ts')).agent(options),
  );
  longRunning('lb', 'the load balancer in front of the masters').action(async (options: { config: string }) =>
    (await import('./commands/lb.ts')).lb(options),
  );
}

function addCertificateCommands(program: Command): void {
  const load = () => import('./commands/certs.ts');
  const certs = anywhereCommand(program, 'certs', 'certificates of a cluster: until when, who signed them, what to do')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).certsList(command.optsWithGlobals()));
  anywhereCommand(certs, 'renew', 'every member gets a new one now; by themselves they do so in time').action(
    async (_, command: Command) => (await load()).certsRenew(command.optsWithGlobals()),
  );
  certs
    .command('enrol <master>')
    .description('for a worker that was off for longer than its certificate lived: a new one')
    .requiredOption('--token <token>', 'of "trimast token create"')
    .option('--config <file>', "the agent's (default /etc/trimast/agent.json)")
    .action(async (master: string, _, command: Command) =>
      (await import('./commands/certs-enrol.ts')).certsEnrol(master, command.optsWithGlobals()),
    );
  const authority = certs.command('authority').description('what signs them can be replaced while all runs');
  anywhereCommand(authority, 'replace', 'by a new one, or by one of your own; shows how far that is')
    .option('--certificate <file>', 'PEM: your own authority, and those between it and its root')
    .option('--key <file>', 'PEM: its key, RSA or ECDSA')
    .option('--keep-old', 'go on trusting the old one until you say so')
    .action(async (_, command: Command) => (await load()).authorityReplace(command.optsWithGlobals()));
  anywhereCommand(authority, 'follow', 'show how far a replacement is, until it is done').action(
    async (_, command: Command) => (await load()).authorityFollow(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'drop-old', 'the end of "replace --keep-old"').action(async (_, command: Command) =>
    (await load()).authorityDropOld(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'take-back', 'the old one stays; possible until the new one signs').action(
    async (_, command: Command) => (await load()).authorityTakeBack(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'skip <names...>', 'do not wait for these members, which are off').action(
    async (names: string[], _, command: Command) => (await load()).authoritySkip(names, command.optsWithGlobals()),
  );
}

function addPkiCommands(program: Command): void {
  const pki = program.command('pki').description('certificates for machines of their own');
  const folder = (name: string, description: string) =>
    pki.command(name).description(description).option('--pki <folder>', 'folder of the certificates', 'pki');
  const issue = (name: string, description: string) =>
    folder(name, description)
      .option('--address <address>', 'IP address or DNS name; once for each', collect)
      .option('--days <n>', 'days until it expires (default 365)', wholeNumber)
      .option('--force', 'also when there is one that is valid');
  addCertificateCommands(program);
  const load = () => import('./commands/pki.ts');
  clusterCommand(pki, 'renew', 'new certificates for every member of a cluster on this machine').action(
    async (_, command: Command) => (await import('./commands/pki-renew.ts')).pkiRenew(command.optsWithGlobals()),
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
  issue('issue-user <name>', 'certificate of a person or program')
    .option('--group <group>', 'group, such as system:masters; once for each', collect)
    .option('--server <address>', 'also write a kubeconfig for this API server')
    .option('--cluster-name <name>', 'name of the cluster in the kubeconfig', 'trimast')
    .action(async (name: string, options) => (await load()).pkiIssueUser(name, options));
}
