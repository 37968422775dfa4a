/** Commands that work through the Kubernetes API, such as `get`, `volume` and `addon`. */
import type { Command } from 'commander';
import { addAddonCommands } from './addon.ts';
import { addConfigCommands } from './config.ts';
import { addObjectCommands } from './objects.ts';
import { anywhereCommand, clusterCommand } from './shared.ts';
import { addVolumeCommands } from './volume.ts';

export function addApiCommands(program: Command): void {
  clusterCommand(program, 'kubectl [args...]', 'run the kubectl on PATH against this cluster')
    .allowUnknownOption()
    .passThroughOptions()
    .helpOption(false)
    .action(async (args: string[], _, command: Command) =>
      (await import('../commands/kubectl.ts')).kubectl(args, command.optsWithGlobals()),
    );
  addObjectCommands(program);
  anywhereCommand(
    program,
    'explain <pod>',
    "explain a scheduling decision: each scheduler plugin's result for each node",
  )
    .option('-n, --namespace <name>', 'namespace')
    .option('-o, --output <format>', 'json')
    .action(async (pod: string, _, command: Command) =>
      (await import('../commands/explain.ts')).explain(pod, command.optsWithGlobals()),
    );
  addVolumeCommands(program);
  addConfigCommands(program);
  addAddonCommands(program);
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
