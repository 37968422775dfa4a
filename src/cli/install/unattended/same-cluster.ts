/**
 * Checks that a host that is already set up belongs to the cluster that runs at the file's addresses today. A cluster
 * that was rebuilt at the same addresses has another CA.
 */
import { parseCertificates } from '../../../lib/tls/pem.ts';
import { authorityHash } from '../../../server/join/join-token.ts';
import { CliError } from '../../cli-error.ts';
import { introduce, type Target } from '../contact.ts';

/**
 * `authorities` are the CAs that this host trusts. Returns a warning if no master responds.
 * @throws CliError if a master has none of them. Its response is not authenticated, and only leads to this refusal.
 */
export async function requireSameCluster(authorities: string, masters: readonly Target[]): Promise<string | undefined> {
  const hashesOf = (pem: string) => parseCertificates(pem).map(authorityHash);
  const own = hashesOf(authorities);
  const results = await Promise.allSettled(
    masters.map(async (master) => hashesOf((await introduce(master)).value.authorities)),
  );
  const stranger = masters.find((_, index) => {
    const result = results[index]!;
    return result.status === 'fulfilled' && !result.value.some((hash) => own.includes(hash));
  });
  if (stranger)
    throw new CliError(
      `this host belongs to another cluster than the master at ${stranger.host}, whose CA differs, and nothing was changed. ` +
        'If that cluster was created anew, run "trimast reset" here before joining it. If only its CA was replaced, run "trimast certs enrol"',
    );
  if (masters.length === 0 || results.some(({ status }) => status === 'fulfilled')) return undefined;
  return 'Warning: no other master responds, so it was not checked that this host belongs to the cluster at those addresses.';
}
