/**
 * Renews a master's certificates: its own, the front proxy's, and those of the administrator and the etcd client in the
 * same directory. The master signs them itself, well before expiry, and follows CA rotations. Masters on one host can
 * safely share these files (see pair-files.ts).
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import type { Logger } from '../../lib/logger.ts';
import { type PairFiles, pairFits, replacePair, settlePair, writeDurably } from '../../lib/tls/pair-files.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import { fingerprintsOf, updateAuthorities } from '../../lib/tls/trusted-authorities.ts';
import type { CertificateAuthority } from '../../pki/certificate-authority.ts';
import { madeAtMs } from '../../pki/life.ts';
import { askMaster } from '../../pki/renewal/ask-master.ts';
import { renewAtMs } from '../../pki/renewal/due.ts';
import { certificatesPath } from '../../pki/renewal/messages.ts';
import { requestLike } from '../../pki/renewal/request-like.ts';
import type { MasterConfig } from '../config.ts';
import { type AuthorityChange, instructionsOf } from './authority-change.ts';
import { type CertificateRegistry, recordOf } from './certificate-registry.ts';
import { companionFiles, refreshAdminKubeconfig } from './companions.ts';
import { nameChanges } from './name-changes.ts';
import { nextKeyFile } from './next-authority.ts';
import { frontProxyAuthority, type SigningAuthority } from './signing-authority.ts';

/**
 * After this long, every thread has reloaded a changed file. Reports wait for it, so that they describe the files in
 * use.
 */
const reloadDelayMs = 3_000;

export interface CertificateRenewerOptions {
  readonly config: Pick<MasterConfig, 'tls' | 'frontProxy'>;
  readonly signing: SigningAuthority;
  /** The host names and addresses of this master. Its certificate must cover all of them. */
  readonly names: readonly string[];
  /** Names that the certificate must no longer have. This list and `names` are reread on every check. */
  readonly retiredNames?: readonly string[];
  readonly registry: CertificateRegistry;
  /** The lifetime of issued certificates, in days. */
  readonly days: number;
  /** Returns the gRPC addresses of the other masters. */
  readonly others: () => readonly string[];
  readonly logger: Logger;
}

export class CertificateRenewer {
  readonly #options: CertificateRenewerOptions;
  readonly #front: SigningAuthority | undefined;
  readonly #spread = Math.random();

  constructor(options: CertificateRenewerOptions) {
    this.#options = options;
    const { frontProxy } = options.config;
    this.#front = frontProxy && frontProxyAuthority(frontProxy);
  }

  /**
   * Applies the current rotation step, renews the certificates that are due, and reports this master's certificate. A
   * failed rotation step is only logged.
   * @throws Error if a renewal or the report fails; the next call retries it
   */
  async look(): Promise<void> {
    const { config, registry, signing } = this.#options;
    const { change } = registry;
    if (change) await this.#follow(change).catch((error: Error) => this.#stuck(change, error));
    await this.#renew(config.tls, signing, change, this.#options.names, this.#options.retiredNames);
    for (const files of companionFiles(config.tls)) await this.#renew(files, signing, change);
    if (config.frontProxy && this.#front?.isHere)
      await this.#renew(config.frontProxy, this.#front, change?.frontProxy && { ...change, ...change.frontProxy });
    refreshAdminKubeconfig(config.tls);
    await this.#report();
  }

  async #follow(change: AuthorityChange): Promise<void> {
    const { config, signing } = this.#options;
    // Updates the front proxy CA first. A master reports only the cluster CA, so its report then implies that both CAs
    // were updated.
    if (change.frontProxy && this.#front) await this.#applyStep({ ...change, ...change.frontProxy }, this.#front);
    await this.#applyStep(change, signing, config.tls.caFile);
  }

  /** Applies the current rotation step to one CA's files. `alsoTrustedIn` is an additional CA bundle to update. */
  async #applyStep(change: AuthorityChange, signing: SigningAuthority, alsoTrustedIn?: string): Promise<void> {
    const { logger } = this.#options;
    const nextKey = nextKeyFile(signing, change.signer);
    const signs = () => signing.isHere && signing.certificate.fingerprint256 === change.signer;
    // A master fetches the new key before it trusts the new CA, so the rotation cannot advance until every master can
    // sign.
    if (!signs() && !isKeyOf(nextKey, change)) await this.#fetchKey(change, nextKey);
    const wanted = instructionsOf(change, undefined);
    for (const file of new Set([alsoTrustedIn ?? signing.files.certFile, signing.files.certFile]))
      if (updateAuthorities(file, wanted))
        logger.info({ file, step: change.step }, 'the set of trusted CAs has changed');
    if (change.step === 'trust') return;
    if (!signs()) {
      writeDurably(signing.files.keyFile, readFileSync(nextKey, 'utf8'), 0o600);
      logger.info({ authority: change.signer }, 'this master now signs with the new CA');
    }
    if (change.step !== 'done') return;
    for (const one of [change.signer, ...change.previous]) rmSync(nextKeyFile(signing, one), { force: true });
  }

  /**
   * Logs a failed rotation step. For a finished rotation it uses debug level, because the files may have been edited
   * since.
   */
  #stuck({ step }: AuthorityChange, { message: reason }: Error): void {
    this.#options.logger[step === 'done' ? 'debug' : 'warn'](
      { step, reason },
      'this master could not apply the current step of the CA rotation',
    );
  }

  async #fetchKey(change: AuthorityChange, file: string): Promise<void> {
    const { caFile, certFile, keyFile } = this.#options.config.tls;
    const pems = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
    let failure: unknown = new Error('no other master is known');
    for (const address of this.#options.others()) {
      try {
        const question = { authority: change.signer };
        const { key } = await askMaster<{ key: string }>(address, pems, `${certificatesPath}/authority-key`, question);
        writeDurably(file, key, 0o600);
        return;
      } catch (error) {
        failure = error;
      }
    }
    throw new Error(`could not fetch the key of the new CA from any master: ${(failure as Error).message}`, {
      cause: failure,
    });
  }

  async #renew(
    files: PairFiles,
    signing: SigningAuthority,
    change: AuthorityChange | undefined,
    names: readonly string[] = [],
    retired: readonly string[] = [],
  ): Promise<void> {
    settlePair(files);
    const isGood = () => {
      if (!pairFits(files)) return false;
      const certificate = new X509Certificate(readFileSync(files.certFile));
      const signer = signing.certificate;
      if (change && change.step !== 'trust' && !certificate.verify(signer.publicKey)) return false;
      // A certificate from a different CA is assumed to be managed externally. Only a rotation replaces it, through the
      // check above.
      if (!certificate.verify(signer.publicKey)) return true;
      const { missing, surplus } = nameChanges(certificate, names, retired);
      if (missing.length + surplus.length > 0) return false;
      const madeMs = madeAtMs(Date.parse(certificate.validFrom), Date.parse(certificate.validTo));
      return madeMs >= this.#options.registry.renewBeforeMs && Date.now() < renewAtMs(certificate, this.#spread);
    };
    if (!isGood()) await this.#issue(files, await signing.load(), names, retired, isGood);
  }

  async #issue(
    files: PairFiles,
    authority: CertificateAuthority,
    names: readonly string[],
    retired: readonly string[],
    unless: () => boolean,
  ): Promise<void> {
    const { days, logger } = this.#options;
    const { issueCertificate } = await import('../../pki/certificate-authority.ts');
    const present = new X509Certificate(readFileSync(files.certFile));
    const { dnsNames = [], ips = [], ...same } = requestLike(present);
    const { missing, surplus } = nameChanges(present, names, retired);
    const stays = (name: string) => !surplus.includes(name);
    const issued = await issueCertificate(authority, {
      ...same,
      dnsNames: [...dnsNames.filter(stays), ...missing.filter((name) => isIP(name) === 0)],
      ips: [...ips.filter(stays), ...missing.filter((name) => isIP(name) !== 0)],
      days,
    });
    if (!replacePair(files, issued, unless)) return;
    const { validTo: until } = new X509Certificate(issued.certificatePem);
    logger.info({ certificate: files.certFile, until }, 'certificate renewed');
  }

  async #report(): Promise<void> {
    const { config, registry } = this.#options;
    const { caFile, certFile } = config.tls;
    const nowMs = Date.now();
    if ([caFile, certFile].some((file) => Math.abs(nowMs - statSync(file).mtimeMs) < reloadDelayMs)) return;
    const ca = readFileSync(caFile);
    const certificate = new X509Certificate(readFileSync(certFile));
    await registry.save(recordOf(certificate, 'master', fingerprintsOf(ca), ca, nowMs));
  }
}

function isKeyOf(file: string, { next }: AuthorityChange): boolean {
  if (!existsSync(file)) return false;
  return parseCertificates(next)[0]!.checkPrivateKey(createPrivateKey(readFileSync(file)));
}
