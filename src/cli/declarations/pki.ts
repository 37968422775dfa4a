/** The `trimast certs` and `trimast pki` commands. `addPkiCommands` also adds `trimast user`. */

import type { Command } from 'commander';
import type { MasterOptions, UserOptions } from '../commands/pki.ts';
import { anywhereCommand, clusterCommand, collect, wholeNumber } from './shared.ts';
import { addUserCommands } from './users.ts';

function addCertificateCommands(program: Command): void {
  const load = () => import('../commands/certs.ts');
  const certs = anywhereCommand(program, 'certs', 'list certificates with expiry and issuer; renew them; rotate the CA')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).certsList(command.optsWithGlobals()));
  anywhereCommand(certs, 'list', 'list certificates with expiry and issuer')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).certsList(command.optsWithGlobals()));
  anywhereCommand(
    certs,
    'renew',
    'renew the component certificates of a running cluster now, keeping the CA (normally automatic); for a stopped local cluster, use "pki renew"',
  ).action(async (_, command: Command) => (await load()).certsRenew(command.optsWithGlobals()));
  certs
    .command('enrol <master>')
    .description('get a new certificate for a worker whose certificate has expired')
    .requiredOption('--token <token>', 'join token from "trimast token create"')
    .option('--config <file>', 'agent configuration (default /etc/trimast/agent.json)')
    .action(async (master: string, _, command: Command) =>
      (await import('../commands/certs-enrol.ts')).certsEnrol(master, command.optsWithGlobals()),
    );
  const authority = certs.command('authority').description('rotate the cluster CA without downtime');
  const replaceCommand = (parent: Command, name: string, description: string) =>
    anywhereCommand(parent, name, description)
      .option('--certificate <file>', 'your CA certificate followed by its chain, in PEM format')
      .option('--key <file>', 'private key of your CA (RSA or ECDSA), in PEM format')
      .option('--keep-old', 'keep trusting the old CA until "drop-old"')
      .action(async (_, command: Command) => (await load()).authorityReplace(command.optsWithGlobals()));
  replaceCommand(authority, 'replace', 'replace the CA with a generated one or your own');
  replaceCommand(certs, 'rotate-ca', 'replace the CA; the same as "certs authority replace"');
  anywhereCommand(authority, 'follow', 'show the progress of a CA rotation until it finishes').action(
    async (_, command: Command) => (await load()).authorityFollow(command.optsWithGlobals()),
  );
  anywhereCommand(authority, 'drop-old', 'stop trusting the old CA').action(async (_, command: Command) =>
    (await load()).authorityDropOld(command.optsWithGlobals()),
  );
  anywhereCommand(
    authority,
    'take-back',
    'cancel the rotation; possible until the new CA starts to issue certificates',
  ).action(async (_, command: Command) => (await load()).authorityTakeBack(command.optsWithGlobals()));
  anywhereCommand(authority, 'skip <names...>', 'continue the rotation without these offline components').action(
    async (names: string[], _, command: Command) => (await load()).authoritySkip(names, command.optsWithGlobals()),
  );
}

export function addPkiCommands(program: Command): void {
  const pki = program
    .command('pki')
    .description(
      'issue certificates offline from CA files, for manual installations; "certs" and "user" work on a running cluster',
    );
  const inDirectory = (name: string, description: string) =>
    pki.command(name).description(description).option('--pki <directory>', 'certificate directory', 'pki');
  const issue = (name: string, description: string) =>
    inDirectory(name, description)
      .option('--address <address>', 'IP address or DNS name for the certificate (repeatable)', collect)
      .option('--days <n>', 'certificate lifetime in days (default 365)', wholeNumber)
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
  clusterCommand(
    pki,
    'renew',
    'reissue a local cluster\'s certificates from its CA files, even while it is stopped; for other clusters, use "certs renew"',
  ).action(async (_, command: Command) =>
    (await import('../commands/pki-renew.ts')).pkiRenew(command.optsWithGlobals()),
  );
  inDirectory('init', 'create the CA and the signing key for service account tokens')
    .option('--name <name>', 'name of the cluster', 'trimast')
    .action(async (options) => (await load()).pkiInit(options));
  issue('issue-master <name>', 'issue a certificate for a master')
    .option('--cluster-domain <domain>', 'DNS domain of the cluster', 'cluster.local')
    .option(
      '--service-cidr <range>',
      'Service address range, as in master.json; pods reach the API at its first address',
      '10.96.0.0/16',
    )
    .action(issuing('pkiIssueMaster'));
  issue('issue-agent <node>', 'issue a certificate for a node').action(issuing('pkiIssueAgent'));
  issue('issue-lb <name>', 'issue a certificate for a load balancer').action(issuing('pkiIssueLoadBalancer'));
  issue(
    'issue-user <name>',
    'issue a client certificate offline with the CA key, without binding a role; for a running cluster, prefer "user add"',
  )
    .option('--group <group>', 'group of the user, such as system:masters (repeatable)', collect)
    .option('--server <address>', 'also write a kubeconfig for this API server')
    .option('--cluster-name <name>', 'name of the cluster in the kubeconfig', 'trimast')
    .action(issuing('pkiIssueUser'));
}
