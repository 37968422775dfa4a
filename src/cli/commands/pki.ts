/** `trimast pki …`: issues certificates for a multi-host cluster. `up` does this automatically for a local cluster. */

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { CertificateRequest } from '../../pki/certificate-authority.ts';
import { reissueProblem } from '../../pki/check-reissue.ts';
import { agentCertificate, loadBalancerCertificate, masterCertificate, userCertificate } from '../../pki/identities.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { CliError } from '../cli-error.ts';
import { hostAt } from '../host/cidr.ts';
import { MachinePaths } from '../install/machine-paths.ts';

const maxNodeName = 253;

export interface PkiOptions {
  /** The certificate directory. */
  readonly pki: string;
  readonly address?: string[] | undefined;
  readonly days?: number | undefined;
  readonly force?: boolean | undefined;
}

/**
 * Returns the directory to use without `--pki`. That is `usual`, unless it has no CA and this host is a master; then it
 * is the master's directory.
 */
export function findPki(usual: string, paths = new MachinePaths(process.env.TRIMAST_ROOT || undefined)): string {
  return !new PkiDirectory(usual).exists && paths.isMaster ? paths.pkiDir : usual;
}

export async function pkiInit(options: { pki: string; name: string }): Promise<void> {
  const pki = new PkiDirectory(options.pki);
  const hadKey = existsSync(pki.serviceAccountKeyFile);
  const isNew = await pki.init(options.name);
  const otherFiles = hadKey ? ' and ca.key' : ', ca.key and service-account.key';
  const change = hadKey ? 'nothing was changed' : 'service-account.key was missing, and a new one was created';
  process.stdout.write(
    isNew
      ? `Made ${pki.caFile}${otherFiles}. Keep ca.key where only you can read it. Masters that have it ("signing" in their configuration) renew certificates by themselves; agents do not need it.\n`
      : `${pki.caFile} is there already; ${change}.\n`,
  );
}

export interface MasterOptions extends PkiOptions {
  readonly clusterDomain: string;
  /** One range per IP family, separated by a comma. */
  readonly serviceCidr?: string;
}

export async function pkiIssueMaster(name: string, options: MasterOptions): Promise<void> {
  const { ips, dnsNames } = splitAddresses(options, `the addresses at which ${name} and its load balancer are reached`);
  // Pods reach the API at the first address of the Service range.
  const addresses = [...ips, ...(options.serviceCidr?.split(',') ?? []).map((range) => hostAt(range.trim(), 1))];
  await issue(name, masterCertificate({ name, addresses, dnsNames, clusterDomain: options.clusterDomain }), options);
}

export async function pkiIssueAgent(name: string, options: PkiOptions): Promise<void> {
  if (!/^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/.test(name) || name.length > maxNodeName)
    throw new CliError(
      `"${name}" cannot be the name of a node: use up to ${maxNodeName} lower-case letters, digits, "-" and ".", with a letter or digit at each end, as in "worker-1"`,
      { exitCode: 2 },
    );
  const { ips, dnsNames } = splitAddresses(options, `the address of the node ${name}`);
  const request = agentCertificate(name, ips);
  await issue(name, { ...request, dnsNames: [...new Set([...(request.dnsNames ?? []), ...dnsNames])] }, options);
}

export async function pkiIssueLoadBalancer(name: string, options: PkiOptions): Promise<void> {
  await issue(name, loadBalancerCertificate(name), options);
}

export interface UserOptions extends PkiOptions {
  readonly group?: string[] | undefined;
  readonly server?: string | undefined;
  readonly clusterName: string;
}

export async function pkiIssueUser(name: string, options: UserOptions): Promise<void> {
  // Replaces colons, as in `system:kube-scheduler`, because some systems do not allow them in file names.
  const fileName = name.replaceAll(':', '-');
  const pki = await issue(fileName, userCertificate(name, options.group ?? []), options);
  if (!options.server) return;
  const file = join(pki.path, `${fileName}.kubeconfig`);
  const server = options.server.startsWith('https://') ? options.server : `https://${options.server}`;
  writeKubeconfig(file, { server, clusterName: options.clusterName, userName: name, files: pki.files(fileName) });
  process.stdout.write(`Wrote ${file}\n`);
}

async function issue(name: string, request: CertificateRequest, options: PkiOptions): Promise<PkiDirectory> {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name)) {
    throw new CliError(
      `"${name}" cannot be used to name the certificate's files: use letters, digits, "-", "." and "_", and begin with a letter or digit`,
      { exitCode: 2 },
    );
  }
  if (options.days !== undefined && options.days < 1)
    throw new CliError(`--days ${options.days}: a certificate must be valid for at least one day`, { exitCode: 2 });
  const pki = new PkiDirectory(options.pki);
  const withDays = options.days === undefined ? request : { ...request, days: options.days };
  const problem = reissueProblem(pki.files(name), withDays, options.force ?? false);
  if (problem !== undefined) throw new CliError(problem);
  const isNew = await pki.ensure(name, withDays, { force: options.force ?? false });
  const { certFile } = pki.files(name);
  process.stdout.write(
    isNew
      ? `Wrote ${certFile} and its key for ${request.commonName}.\n`
      : `${certFile} exists and is not about to expire; nothing was changed (--force makes it anew).\n`,
  );
  return pki;
}

function splitAddresses(options: PkiOptions, what: string): { ips: string[]; dnsNames: string[] } {
  const all = options.address ?? [];
  if (all.length === 0)
    throw new CliError(`--address is missing: use it, once per address, to specify ${what}`, { exitCode: 2 });
  return { ips: all.filter((one) => isIP(one) !== 0), dnsNames: all.filter((one) => isIP(one) === 0) };
}
