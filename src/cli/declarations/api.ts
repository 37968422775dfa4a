/** Commands that work through the Kubernetes API. */
import type { Command } from 'commander';
import { anywhereCommand, clusterCommand, collect, wholeNumber } from './shared.ts';
import { addVolumeCommands } from './volume.ts';

export function addApiCommands(program: Command): void {
  clusterCommand(program, 'kubectl [args...]', 'the kubectl on PATH, for this cluster')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .action(async (args: string[], _, command: Command) =>
      (await import('../commands/kubectl.ts')).kubectl(args, command.optsWithGlobals()),
    );
  const apiCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(program, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  apiCommand('apply', 'create or change objects')
    .requiredOption('-f, --filename <file>', 'manifest, folder, or - for standard input; may be repeated', collect)
    .action(async (_, command: Command) => (await import('../commands/apply.ts')).apply(command.optsWithGlobals()));
  apiCommand('get <resource> [name]', 'show objects')
    .option('-o, --output <format>', 'wide, json or yaml')
    .option('-l, --selector <labels>', 'label selector')
    .option('-A, --all-namespaces', 'of every namespace')
    .action(async (resource: string, name: string | undefined, _, command: Command) =>
      (await import('../commands/get.ts')).get(resource, name, command.optsWithGlobals()),
    );
  apiCommand('delete [resource] [names...]', 'delete objects')
    .option('-f, --filename <file>', 'manifest, folder, or -; may be repeated', collect)
    .option('--grace-period <seconds>', 'time to end in', wholeNumber)
    .option('--ignore-not-found', 'what is gone already is fine')
    .action(async (resource: string | undefined, names: string[], _, command: Command) =>
      (await import('../commands/delete.ts')).deleteObjects(resource, names, command.optsWithGlobals()),
    );
  apiCommand('scale <resource> [name]', 'set the number of replicas')
    .requiredOption('--replicas <n>', 'how many', wholeNumber)
    .action(async (resource: string, name: string | undefined, _, command: Command) =>
      (await import('../commands/scale.ts')).scale(resource, name, command.optsWithGlobals()),
    );
  apiCommand('explain <pod>', "explain a scheduling decision: each plugin's result for each node")
    .option('-o, --output <format>', 'json')
    .action(async (pod: string, _, command: Command) =>
      (await import('../commands/explain.ts')).explain(pod, command.optsWithGlobals()),
    );
  addVolumeCommands(program);
  const net = program.command('net').description('network diagnostics: explain, check');
  anywhereCommand(net, 'explain <target>', 'trace a packet to a pod, Service or IP, with an optional :PORT')
    .option('-n, --namespace <name>', 'namespace')
    .option('--from <pod>', 'source pod, NAME or NAMESPACE/NAME (default: a client outside the cluster)')
    .option('--protocol <name>', 'tcp, udp or sctp', 'tcp')
    .action(async (target: string, _, command: Command) =>
      (await import('../commands/net-explain.ts')).netExplain(target, command.optsWithGlobals()),
    );
  anywhereCommand(net, 'check', 'test connectivity between workers, pods, DNS and a Service').action(
    async (_, command: Command) => (await import('../commands/net-check.ts')).netCheck(command.optsWithGlobals()),
  );
}
