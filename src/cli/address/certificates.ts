/** Reissues a master's certificates for the new address of its machine. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { BlockList, isIPv6 } from 'node:net';
import { type PairFiles, replacePair } from '../../lib/tls/pair-files.ts';
import { issueCertificate } from '../../pki/certificate-authority.ts';
import { requestLike } from '../../pki/renewal/request-like.ts';
import { lifeDays } from '../../server/certificates/life-days.ts';
import { SigningAuthority } from '../../server/certificates/signing-authority.ts';
import type { MasterConfig } from '../../server/config.ts';
import { CliError } from '../cli-error.ts';
import { waitFor } from '../install/wait.ts';
import type { Move } from './plan.ts';

const lockTimeoutMs = 60_000;

export function coversAddress({ certFile }: PairFiles, address: string): boolean {
  return new X509Certificate(readFileSync(certFile)).checkIP(address) !== undefined;
}

/**
 * Reissues a certificate with the master's CA key, unless it is already valid for the new address. The former address
 * is dropped, since another host may get it.
 * @throws CliError if the master has no CA key, or the files cannot be replaced in time
 */
export async function reissue(master: MasterConfig, files: PairFiles, { from, to }: Move): Promise<void> {
  if (coversAddress(files, to)) return;
  if (!master.signing)
    throw new CliError(
      `${files.certFile} is not valid for ${to}, and this master has no CA key to reissue it ("signing" is not configured): replace the certificate, then run this command again`,
    );
  const request = requestLike(new X509Certificate(readFileSync(files.certFile)));
  // A certificate may spell an IPv6 address differently, so a BlockList compares the addresses.
  const family = (address: string) => (isIPv6(address) ? 'ipv6' : 'ipv4');
  const former = new BlockList();
  for (const address of from) former.addAddress(address, family(address));
  const ips = [to, ...(request.ips ?? []).filter((ip) => !former.check(ip, family(ip)))];
  const ca = await new SigningAuthority(master.signing).load();
  const pair = await issueCertificate(ca, { ...request, ips, days: lifeDays(master) });
  await waitFor(
    async () => replacePair(files, pair) || undefined,
    lockTimeoutMs,
    (reason) => `${files.certFile} is locked or cannot be replaced: ${reason}`,
  );
}
