/** Declares the commands that run Trimast's controllers and scheduler against any cluster's API server. */
import { type Command, Option } from 'commander';
import { addLoopOptions, duration, wholeNumber, yesOrNo } from './loop-options.ts';

const commaSeparated = (value: string): string[] => value.split(',').filter((part) => part !== '');
const graceSeconds = 50;

export function addLoopCommands(program: Command): void {
  const flag = (name: string, description: string, standard: boolean) =>
    new Option(`${name} [bool]`, description).argParser(yesOrNo).preset('true').default(standard);
  const controllers = program
    .command('controllers')
    .description('replace kube-controller-manager in any Kubernetes cluster');
  addLoopOptions(controllers, 'kube-controller-manager', 10_257)
    .addOption(
      new Option(
        '--controllers <list>',
        "controllers to run: * for all, NAME to add one, -NAME to exclude one; Kubernetes' names work too",
      )
        .argParser(commaSeparated)
        .default(['*'], '*'),
    )
    .addOption(flag('--use-service-account-credentials', 'run each controller with its own ServiceAccount', true))
    .option('--root-ca-file <file>', 'API server CA to publish in every namespace, PEM (default: from the kubeconfig)')
    .option(
      '--service-account-private-key-file <file>',
      'key that signs the tokens in ServiceAccount Secrets; without it, those Secrets get no token',
    )
    .option(
      '--cluster-signing-cert-file <file>',
      'CA certificate that signs CertificateSigningRequests; without it none are signed',
    )
    .option('--cluster-signing-key-file <file>', 'private key for --cluster-signing-cert-file')
    .addOption(flag('--allocate-node-cidrs', 'give each node a range of addresses for its pods', false))
    .option('--cluster-cidr <range>', 'pod address range; for dual stack, two ranges separated by a comma')
    .addOption(new Option('--node-cidr-mask-size-ipv4 <n>').argParser(wholeNumber).default(24))
    .addOption(new Option('--node-cidr-mask-size-ipv6 <n>').argParser(wholeNumber).default(64))
    .addOption(
      new Option('--node-monitor-grace-period <time>', 'mark a node NotReady after this long without a heartbeat')
        .argParser(duration)
        .default(graceSeconds * 1_000, `${graceSeconds}s`),
    );
  // These flags appear in kube-controller-manager manifests. They are accepted and ignored.
  const withoutMeaning = ['authentication-kubeconfig', 'authorization-kubeconfig', 'client-ca-file', 'cluster-name'];
  for (const name of [...withoutMeaning, 'requestheader-client-ca-file', 'service-cluster-ip-range'])
    controllers.addOption(new Option(`--${name} <value>`).hideHelp());
  controllers.action(async (_, command: Command) =>
    (await import('../commands/controllers.ts')).controllers(command.optsWithGlobals()),
  );
  const scheduler = program.command('scheduler').description('replace kube-scheduler in any Kubernetes cluster');
  addLoopOptions(scheduler, 'kube-scheduler', 10_259)
    .option('--config <file>', "KubeSchedulerConfiguration file (default: kube-scheduler's defaults)")
    // These flags appear in kube-scheduler manifests and are ignored. Access to /metrics is checked through the main
    // kubeconfig.
    .addOption(new Option('--authentication-kubeconfig <file>').hideHelp())
    .addOption(new Option('--authorization-kubeconfig <file>').hideHelp())
    .action(async (_, command: Command) =>
      (await import('../commands/scheduler.ts')).scheduler(command.optsWithGlobals()),
    );
}
