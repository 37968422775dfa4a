/**
 * `trimast certs …`: lists and renews a cluster's certificates, and replaces its CA. These commands go through the API,
 * so an administrator need not run them on a master.
 */
import { readFileSync } from 'node:fs';
import { isReason } from '../../api/status.ts';
import { HttpsTransport } from '../../client/https-transport.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { certificatesPath } from '../../pki/renewal/messages.ts';
import type { AuthorityOrder, CertificateOverview } from '../../server/certificates/certificate-api.ts';
import { filesOverview, renderOverview } from '../certs/render-overview.ts';
import { CliError, describeError } from '../cli-error.ts';
import { type ClusterOptions, type ReachedCluster, reachCluster } from '../reach/index.ts';

const timeoutMs = 20_000;
const pollMs = 1_000;

async function ask<T>(reached: ReachedCluster, path = '', question?: object): Promise<T> {
  const transport = new HttpsTransport(await reached.api());
  try {
    const body = question && { body: JSON.stringify(question) };
    const request = { method: question ? 'POST' : 'GET', path: certificatesPath + path, timeoutMs, ...body };
    return JSON.parse((await transport.send(request)).toString('utf8')) as T;
  } finally {
    transport.close();
  }
}

export async function certsList(options: ClusterOptions & { output?: string | undefined }): Promise<void> {
  const reached = reachCluster(options);
  const files = filesOverview(reached.pkiDir);
  let overview: CertificateOverview | undefined;
  try {
    overview = await ask<CertificateOverview>(reached);
  } catch (error) {
    if (files.length === 0) throw error;
    process.stderr.write(
      `The masters could not be queried, so only local certificate files are shown: ${describeError(error)}\n`,
    );
  }
  if (options.output === 'json') process.stdout.write(`${JSON.stringify({ ...overview, files }, undefined, 2)}\n`);
  else process.stdout.write(renderOverview(overview, files, Date.now()));
}

export async function certsRenew(options: ClusterOptions): Promise<void> {
  const reached = reachCluster(options);
  await ask(reached, '/renew-all', {});
  process.stdout.write(
    'Every member gets a new certificate within two minutes, and uses it for new connections. "trimast certs" shows how far that is.\n',
  );
}

export interface ReplaceOptions extends ClusterOptions {
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
  readonly keepOld?: boolean | undefined;
}

export async function authorityReplace(options: ReplaceOptions): Promise<void> {
  const { certificate, key, keepOld = false } = options;
  if ((certificate === undefined) !== (key === undefined))
    throw new CliError(
      '--certificate and --key must be used together: specify both to use your own CA, or neither to generate a new CA',
      {
        exitCode: 2,
      },
    );
  const own = certificate !== undefined && {
    certificate: readFileSync(certificate, 'utf8'),
    key: readFileSync(key!, 'utf8'),
  };
  await order(options, { action: 'replace', keepOld, ...own });
  await follow(options);
}

/** Resumes watching a CA replacement that is in progress. */
export async function authorityFollow(options: ClusterOptions): Promise<void> {
  await follow(options, false);
}

export async function authorityDropOld(options: ClusterOptions): Promise<void> {
  await order(options, { action: 'drop' });
  await follow(options);
}

export async function authorityTakeBack(options: ClusterOptions): Promise<void> {
  await order(options, { action: 'take-back' });
  await follow(options);
}

export async function authoritySkip(names: readonly string[], options: ClusterOptions): Promise<void> {
  await order(options, { action: 'skip', names });
  process.stdout.write(
    `Nobody waits for ${names.join(', ')} any more. It comes back with a token: see docs/security/certificates.md\n`,
  );
}

async function order(options: ClusterOptions, question: AuthorityOrder): Promise<void> {
  await ask(reachCluster(options), '/authority', question);
}

const meanings: Readonly<Record<string, string>> = {
  trust: 'everybody learns to trust the new authority beside the old one',
  issue: 'everybody gets a certificate of the new authority',
  drop: 'everybody forgets the old authority',
};

/**
 * Prints progress until the change is complete or needs the administrator. The masters continue without this command.
 * `wasAllowed` says that a master has already accepted the caller as an administrator.
 */
async function follow(options: ClusterOptions, wasAllowed = true): Promise<void> {
  let isAdministrator = wasAllowed;
  let told = '';
  for (;;) {
    let overview: CertificateOverview;
    try {
      // Reloads the credentials each time, because the administrator's certificate is replaced during the change.
      overview = await ask<CertificateOverview>(reachCluster(options));
      isAdministrator = true;
    } catch (error) {
      if (!isAdministrator && isReason(error, 'Forbidden')) throw error;
      tell(`cannot query the masters, retrying: ${describeError(error)}`);
      await sleep(pollMs);
      continue;
    }
    const { change, authorities } = overview;
    if (!change) {
      const { name = '' } = authorities.find(({ signs }) => signs) ?? {};
      process.stdout.write(`Done: the authority is "${name}".\n`);
      process.stdout.write(
        'Export the keys again with "trimast backup keys FILE": an older file restores the old CA.\n',
      );
      return;
    }
    const waiting = change.waitingFor.length === 0 ? '' : `; waiting for ${shortList(change.waitingFor)}`;
    tell(`${change.step}: ${meanings[change.step]}${waiting}`);
    if (change.step === 'issue' && change.keepOld && change.waitingFor.length === 0) {
      process.stdout.write(
        'The old authority is still trusted, as you wished. "trimast certs authority drop-old" ends that.\n',
      );
      return;
    }
    await sleep(pollMs);
  }

  function tell(line: string): void {
    if (line !== told) process.stdout.write(`${line}\n`);
    told = line;
  }
}

const shown = 5;

function shortList(names: readonly string[]): string {
  const more = names.length > shown ? ` and ${names.length - shown} more` : '';
  return names.slice(0, shown).join(', ') + more;
}
