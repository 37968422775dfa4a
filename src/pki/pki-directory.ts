/**
 * A directory of PEM files: `ca.crt`, `ca.key`, `NAME.crt`, `NAME.key`, `service-account.key`. Keys have mode 0600.
 * Files are written by atomic rename, so readers never see a partial file. This class creates a CA only if `ca.crt` is
 * missing, never overwrites a CA key, and never replaces the service account key.
 */

import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from '../lib/async/poll.ts';
import { makeDirectorySync, renameDurablySync, replaceFileSync } from '../lib/fs/durable-file.ts';
import { refuseEmptyFiles } from '../lib/fs/empty-file.ts';
import { replacePair, settlePair } from '../lib/tls/pair-files.ts';
import type { CertificateAuthority, CertificateRequest } from './certificate-authority.ts';

const dayMs = 24 * 60 * 60 * 1000;
/**
 * `ensure` reissues a certificate whose remaining lifetime is below both this and a quarter of the requested lifetime.
 */
const renewBeforeMs = 30 * dayMs;
const lockPauseMs = 100;
/** The start of the file name under which `initAuthority` keeps a `ca.key` that had no certificate. */
export const replacedKeyPrefix = 'ca.key.replaced-';

export interface CertificateFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export class PkiDirectory {
  readonly path: string;
  #authority: Promise<CertificateAuthority> | undefined;

  constructor(path: string) {
    this.path = path;
  }

  get caFile(): string {
    return join(this.path, 'ca.crt');
  }

  get serviceAccountKeyFile(): string {
    return join(this.path, 'service-account.key');
  }

  files(name: string): CertificateFiles {
    return { caFile: this.caFile, certFile: join(this.path, `${name}.crt`), keyFile: join(this.path, `${name}.key`) };
  }

  get exists(): boolean {
    return existsSync(this.caFile);
  }

  /** Creates the CA and the service account key if they are missing. Returns true if the CA was created. */
  async init(clusterName: string): Promise<boolean> {
    makeDirectorySync(this.path);
    refuseEmptyFiles([this.serviceAccountKeyFile, this.caFile, join(this.path, 'ca.key')]);
    if (!existsSync(this.serviceAccountKeyFile)) {
      const { createServiceAccountKey } = await import('./service-account-key.ts');
      writeAtomically(this.serviceAccountKeyFile, createServiceAccountKey(), 0o600);
    }
    return this.initAuthority(`trimast-ca-${clusterName}`);
  }

  /**
   * Creates the CA if `ca.crt` is missing, and returns true if it did. An existing `ca.key` is renamed, with a warning
   * on standard error: it may be left from an interrupted run, or be the only key of a CA that is in use.
   */
  async initAuthority(commonName: string): Promise<boolean> {
    makeDirectorySync(this.path);
    if (this.exists) return false;
    const { createCa } = await import('./certificate-authority.ts');
    const authority = await createCa(commonName);
    const keyFile = join(this.path, 'ca.key');
    if (existsSync(keyFile)) {
      const keptFile = join(this.path, replacedKeyPrefix + randomBytes(6).toString('hex'));
      renameDurablySync(keyFile, keptFile);
      process.stderr.write(
        `warning: ${this.caFile} was missing, so a new CA is being created. The earlier ca.key is kept as ${keptFile}. To go back to the earlier CA, restore its ca.crt and rename the kept key to ca.key.\n`,
      );
    }
    writeAtomically(keyFile, authority.keyPem, 0o600);
    writeAtomically(this.caFile, authority.certificatePem, 0o644);
    this.#authority = Promise.resolve(authority);
    return true;
  }

  /**
   * Issues `NAME.crt` and `NAME.key` if they are missing, not yet valid, about to expire, or lack a requested name or
   * address, or if `force` is set. Returns true if they were issued.
   */
  async ensure(name: string, request: CertificateRequest, options: { force?: boolean } = {}): Promise<boolean> {
    const { certFile, keyFile } = this.files(name);
    settlePair({ certFile, keyFile });
    if (!options.force && existsSync(keyFile) && existsSync(certFile) && isGood(certFile, request)) return false;
    const { issueCertificate } = await import('./certificate-authority.ts');
    const issued = await issueCertificate(await this.#ca(), request);
    // Retry while another process holds the pair's lock.
    await waitUntil(() => replacePair({ certFile, keyFile }, issued), { intervalMs: lockPauseMs });
    return true;
  }

  #ca(): Promise<CertificateAuthority> {
    this.#authority ??= this.#load();
    return this.#authority;
  }

  async #load(): Promise<CertificateAuthority> {
    const keyFile = join(this.path, 'ca.key');
    const hasKey = existsSync(keyFile);
    if (!this.exists && !hasKey)
      throw new Error(
        `there is no CA in ${this.path} (ca.crt and ca.key): run "trimast pki init --pki ${this.path}" first`,
      );
    if (!hasKey) throw new Error(`${keyFile} is missing: issue the certificate on a machine that has the CA's key`);
    if (!this.exists)
      throw new Error(
        `${this.caFile} is missing: restore it from a copy, because a new CA would not trust the existing certificates`,
      );
    refuseEmptyFiles([this.caFile, keyFile]);
    const { loadCa } = await import('./certificate-authority.ts');
    try {
      return await loadCa({
        certificatePem: readFileSync(this.caFile, 'utf8'),
        keyPem: readFileSync(keyFile, 'utf8'),
      });
    } catch (cause) {
      const reason = (cause as Error).message;
      throw new Error(`the CA in ${this.path} (ca.crt and ca.key) cannot be used: ${reason}`, { cause });
    }
  }
}

function isGood(certFile: string, { dnsNames = [], ips = [], days = 365 }: CertificateRequest): boolean {
  try {
    const certificate = new X509Certificate(readFileSync(certFile));
    if (Date.parse(certificate.validFrom) > Date.now()) return false;
    if (Date.parse(certificate.validTo) - Date.now() < Math.min(renewBeforeMs, (days * dayMs) / 4)) return false;
    return dnsNames.every((name) => certificate.checkHost(name)) && ips.every((ip) => certificate.checkIP(ip));
  } catch (cause) {
    throw new Error(`cannot read ${certFile} as a certificate: remove it to have it reissued`, { cause });
  }
}

/** Replaces the file atomically and durably. */
export function writeAtomically(path: string, content: string, mode: number): void {
  replaceFileSync(path, content, mode);
}
