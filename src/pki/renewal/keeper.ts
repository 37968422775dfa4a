/**
 * Renews the certificates of a member without the CA key, such as an agent or a load balancer. It generates new keys
 * locally, requests certificates from any reachable master, and replaces the files in place, where
 * ReloadingCertificates picks them up. If renewal keeps failing, it logs an error before the certificate expires.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { commonName } from '../../lib/tls/certificate-problem.ts';
import { replacePair, settlePair } from '../../lib/tls/pair-files.ts';
import type { IdentityPems } from '../../lib/tls/reloading-certificates.ts';
import { fingerprintsOf, updateAuthorities } from '../../lib/tls/trusted-authorities.ts';
import { createKey, proveKey } from '../new-key.ts';
import { askMaster } from './ask-master.ts';
import { alarmAtMs, isValidAt, renewAtMs } from './due.ts';
import {
  certificatesPath,
  type MemberReport,
  type RenewAnswer,
  type RenewRequest,
  type ReportAnswer,
  renewalPurpose,
} from './messages.ts';
import { readPreviousIdentity, savePreviousIdentity } from './previous-identity.ts';

/** The minimum delay before the first certificate check, so that more urgent startup work runs first. */
const firstMs = 2_000;
const retryMs = 10_000;
/**
 * How long the process may take to load a changed file. The next report waits this long, so that it reflects the
 * certificates in use.
 */
const reloadMs = 3_000;
const shortestPauseMs = 500;

export interface KeeperOptions {
  /**
   * The certificates to renew. The first is the member's own. The others belong to nodes that this process simulates,
   * and share its `caFile`.
   */
  readonly identities: readonly TlsFiles[];
  /** Returns the current host:port addresses of the masters. */
  readonly masters: () => readonly string[];
  readonly logger: Logger;
  /** Called after a certificate or CA file changed. */
  readonly onChange?: () => void;
  /** Called after each failed attempt to report or renew while the certificate is due for renewal. */
  readonly onRenewalFailure?: () => void;
}

/** Starts the renewal loop. Returns the function that stops it. */
export function keepCertificates(options: KeeperOptions): () => void {
  const keeper = new Keeper(options);
  keeper.start();
  return () => keeper.stop();
}

class Keeper {
  readonly #options: KeeperOptions;
  readonly #spread = Math.random();
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  #next = Math.floor(Math.random() * 100);
  #alarmed = '';

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  start(): void {
    this.#plan(firstMs * (1 + this.#spread));
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #plan(pauseMs: number): void {
    if (this.#stopped) return;
    this.#timer = setTimeout(() => void this.#round().then((ms) => this.#plan(ms)), pauseMs).unref();
  }

  /** Reports to a master and renews the certificates that are due. Resolves with the delay until the next check. */
  async #round(): Promise<number> {
    const { identities, logger } = this.#options;
    let pauseMs = Number.POSITIVE_INFINITY;
    for (const [index, files] of identities.entries()) {
      if (this.#stopped) break;
      try {
        const answer = await this.#keep(files).catch((error: unknown) => this.#recover(files, error));
        pauseMs = Math.min(pauseMs, answer.againMs);
        // Simulated nodes share the member's CA file, so they are skipped unless the CAs or the member's certificate
        // are changing, or one of their certificates is due.
        if (index === 0 && !answer.busy && !this.#anyDue(identities)) break;
      } catch (error) {
        if (this.#stopped) break;
        this.#alarm(files, error as Error);
        if (this.#isDue(new X509Certificate(readFileSync(files.certFile)))) this.#options.onRenewalFailure?.();
        logger.debug({ reason: (error as Error).message }, 'the certificate request to the masters failed');
        pauseMs = Math.min(pauseMs, retryMs);
        break;
      }
    }
    return Math.max(shortestPauseMs, pauseMs * (0.8 + 0.2 * Math.random()));
  }

  async #keep(files: TlsFiles): Promise<{ againMs: number; busy: boolean }> {
    settlePair(files);
    const pems = read(files);
    const certificate = new X509Certificate(pems.cert);
    const report: MemberReport = { trusted: fingerprintsOf(pems.ca) };
    const { answer, master } = await this.#ask<ReportAnswer>(pems, '/report', report);
    let changed = updateAuthorities(files.caFile, answer);
    if (changed)
      this.#options.logger.info(
        { trusted: fingerprintsOf(readFileSync(files.caFile)).length },
        'the set of trusted CAs has changed',
      );
    const due = this.#isDue(certificate);
    // During a CA rotation, the member first trusts the new CA, and renews early only after a later report. A
    // certificate that is due is renewed at once.
    if (due || (answer.renew && !changed)) {
      await this.#renew(files, pems, certificate, master);
      changed = true;
    }
    if (changed) this.#options.onChange?.();
    return { againMs: changed ? reloadMs : answer.againMs, busy: changed || answer.renew || answer.drop.length > 0 };
  }

  /**
   * If the current certificate is invalid by the local clock, for example because it was issued under a wrong clock,
   * renews it using the previous certificate.
   *
   * @throws `failure` if the current certificate is valid, or there is no valid previous one
   */
  async #recover(files: TlsFiles, failure: unknown): Promise<{ againMs: number; busy: boolean }> {
    const certificate = new X509Certificate(readFileSync(files.certFile));
    const previous = readPreviousIdentity(files);
    if (!previous || isValidAt(certificate, Date.now())) throw failure;
    const older = new X509Certificate(previous.cert);
    if (older.subject !== certificate.subject || !isValidAt(older, Date.now())) throw failure;
    await this.#renew(files, previous, certificate);
    this.#options.onChange?.();
    return { againMs: reloadMs, busy: true };
  }

  async #renew(files: TlsFiles, pems: IdentityPems, certificate: X509Certificate, master?: string): Promise<void> {
    const key = createKey();
    const name = commonName(certificate.subject);
    const proof = Buffer.from(proveKey(key, renewalPurpose(name))).toString('base64');
    const question: RenewRequest = { publicKey: key.publicKeyPem, proof };
    const { answer } = await this.#ask<RenewAnswer>(pems, '/renew', question, master);
    const renewed = new X509Certificate(answer.certificate);
    savePreviousIdentity(files, pems);
    if (!replacePair(files, { certificatePem: answer.certificate, keyPem: key.keyPem })) return;
    this.#alarmed = '';
    this.#options.logger.info({ certificate: name, until: renewed.validTo }, 'certificate renewed');
  }

  /** Tries the masters in round-robin order, starting with `first` if given, until one succeeds. */
  async #ask<T>(
    pems: IdentityPems,
    path: string,
    question: object,
    first?: string,
  ): Promise<{ answer: T; master: string }> {
    const masters = this.#options.masters();
    const start = this.#next++;
    const order = masters.map((_, index) => masters[(start + index) % masters.length]!);
    let failure: unknown = new Error('no master address is known');
    for (const master of first === undefined ? order : [first, ...order.filter((one) => one !== first)]) {
      try {
        return { answer: await askMaster<T>(master, pems, certificatesPath + path, question), master };
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  /**
   * Checks only the first and last simulated nodes' certificates. There may be thousands, and they were issued in
   * sequence.
   */
  #anyDue(identities: readonly TlsFiles[]): boolean {
    return [identities[1] ?? identities[0]!, identities.at(-1)!].some((files) =>
      this.#isDue(new X509Certificate(readFileSync(files.certFile))),
    );
  }

  #isDue(certificate: X509Certificate): boolean {
    return Date.now() >= renewAtMs(certificate, this.#spread);
  }

  /** Logs an error, once per certificate, if the certificate expires soon or has expired. */
  #alarm({ certFile }: TlsFiles, { message: reason }: Error): void {
    const certificate = new X509Certificate(readFileSync(certFile));
    if (Date.now() < alarmAtMs(certificate) || this.#alarmed === certificate.fingerprint256) return;
    this.#alarmed = certificate.fingerprint256;
    const ended = Date.parse(certificate.validTo) < Date.now();
    this.#options.logger.error(
      { certFile, until: certificate.validTo, reason },
      ended
        ? 'the certificate of this member has expired: get a new one with a join token; on a worker, run "trimast certs enrol"'
        : 'the certificate of this member expires soon, and renewing it has failed',
    );
  }
}

function read({ caFile, certFile, keyFile }: TlsFiles): IdentityPems {
  return { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
}
