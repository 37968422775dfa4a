/** Commands for certificates. */

import type { Command } from 'commander';
import type { MasterOptions, UserOptions } from '../commands/pki.ts';
import { anywhereCommand, clusterCommand, collect, wholeNumber } from './shared.ts';
import { addUserCommands } from './users.ts';

function addCertificateCommands(program: Command): void {
  const load = () => import('../commands/certs.ts');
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
      (await import('../commands/certs-enrol.ts')).certsEnrol(master, command.optsWithGlobals()),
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

export function addPkiCommands(program: Command): void {
  const pki = program.command('pki').description('issue certificates for users and manual installations');
  const folder = (name: string, description: string) =>
    pki.command(name).description(description).option('--pki <directory>', 'certificate directory', 'pki');
  const issue = (name: string, description: string) =>
    folder(name, description)
      .option('--address <address>', 'IP address or DNS name; once for each', collect)
      .option('--days <n>', 'days until it expires (default 365)', wholeNumber)
      .option('--force', 'replace a certificate that is still valid');
  addCertificateCommands(program);
  addUserCommands(program);
  const load = () => import('../commands/pki.ts');
  const issuing =
    (action: 'pkiIssueMaster' | 'pkiIssueAgent' | 'pkiIssueLoadBalancer' | 'pkiIssueUser') =>
    async (name: string, options: MasterOptions & UserOptions, command: Command) => {
      const commands = await load();
      const isDefault = command.getOptionValueSource('pki') === 'default';
      await commands[action](name, { ...options, pki: isDefault ? commands.findPki(options.pki) : options.pki });
    };
  clusterCommand(pki, 'renew', 'reissue all certificates of a local cluster').action(async (_, command: Command) =>
    (await import('../commands/pki-renew.ts')).pkiRenew(command.optsWithGlobals()),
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
    .action(issuing('pkiIssueMaster'));
  issue('issue-agent <node>', 'certificate of a node').action(issuing('pkiIssueAgent'));
  issue('issue-lb <name>', 'certificate of a load balancer').action(issuing('pkiIssueLoadBalancer'));
  issue('issue-user <name>', 'client certificate of a user')
    .option('--group <group>', 'group, such as system:masters; once for each', collect)
    .option('--server <address>', 'also write a kubeconfig for this API server')
    .option('--cluster-name <name>', 'name of the cluster in the kubeconfig', 'trimast')
    .action(issuing('pkiIssueUser'));
}
