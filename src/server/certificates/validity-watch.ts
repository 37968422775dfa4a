/**
 * Reissues this master's certificates when they are not valid at the current time, for example after they were signed
 * under a wrong clock. Regular renewal needs a quorum, which masters with such certificates cannot form. This check
 * therefore starts before Raft and uses only local files.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import type { Logger } from '../../lib/logger.ts';
import { type PairFiles, replacePair } from '../../lib/tls/pair-files.ts';
import { isValidAt } from '../../pki/renewal/due.ts';
import { requestLike } from '../../pki/renewal/request-like.ts';
import type { MasterConfig } from '../config.ts';
import { companionFiles, refreshAdminKubeconfig } from './companions.ts';
import { lifeDays } from './life-days.ts';
import { frontProxyAuthority, SigningAuthority } from './signing-authority.ts';

const intervalMs = 10_000;

type Config = Pick<MasterConfig, 'tls' | 'signing' | 'frontProxy' | 'certificates'>;

/** Resolves after the first check, and repeats it until `signal` aborts. */
export async function watchValidity(config: Config, logger: Logger, signal: AbortSignal): Promise<void> {
  const check = () =>
    reissueInvalid(config, logger).catch((error: unknown) =>
      logger.warn({ reason: String(error) }, "could not check or reissue this master's certificates; retrying"),
    );
  await check();
  void runPeriodically({ intervalMs, signal, waitsFirst: true }, check);
}

export async function reissueInvalid(config: Config, logger: Logger): Promise<void> {
  const { tls, frontProxy } = config;
  if (!config.signing) return;
  const signing = new SigningAuthority(config.signing);
  const pairs = [tls, ...companionFiles(tls)].map((files) => ({ files, ca: signing }));
  if (frontProxy) pairs.push({ files: frontProxy, ca: frontProxyAuthority(frontProxy) });
  for (const { files, ca } of pairs) {
    if (!(await reissue(files, ca, lifeDays(config)))) continue;
    logger.warn(
      { certificate: files.certFile },
      'reissued a certificate that had expired or was not yet valid; check the clock',
    );
    refreshAdminKubeconfig(tls);
  }
}

async function reissue(files: PairFiles, ca: SigningAuthority, days: number): Promise<boolean> {
  const read = () => new X509Certificate(readFileSync(files.certFile));
  const isValid = () => isValidAt(read(), Date.now());
  if (!existsSync(files.certFile) || isValid() || !ca.isHere) return false;
  // Reissues only if the CA itself is currently valid and has signed the existing certificate.
  if (!isValidAt(ca.certificate, Date.now()) || !read().verify(ca.certificate.publicKey)) return false;
  const { issueCertificate } = await import('../../pki/certificate-authority.ts');
  return replacePair(files, await issueCertificate(await ca.load(), { ...requestLike(read()), days }), isValid);
}
