/** A CA on this master, reloaded when its files change. The signing code is loaded on first use. */
import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { CertificateAuthority } from '../../pki/certificate-authority.ts';

export interface SigningFiles {
  /** A PEM file. It may hold several certificates, such as a chain, or both CAs of a rotation. */
  readonly certFile: string;
  readonly keyFile: string;
}

/** Returns the front proxy CA, whose key is in the same directory as its certificate. */
export function frontProxyAuthority({ caFile }: { readonly caFile: string }): SigningAuthority {
  return new SigningAuthority({ certFile: caFile, keyFile: join(dirname(caFile), 'ca.key') });
}

export class SigningAuthority {
  readonly files: SigningFiles;
  #loaded: { readonly signature: string; readonly authority: Promise<CertificateAuthority> } | undefined;
  #certificate: { readonly signature: string; readonly certificate: X509Certificate } | undefined;

  constructor(files: SigningFiles) {
    this.files = files;
  }

  /** Whether this master has the key. */
  get isHere(): boolean {
    return existsSync(this.files.keyFile);
  }

  /** Returns the CA for signing, cached until its files change. Rejects if the files cannot be used. */
  load(): Promise<CertificateAuthority> {
    const signature = this.#signature();
    if (this.#loaded?.signature !== signature) this.#loaded = { signature, authority: this.#read() };
    return this.#loaded.authority;
  }

  /**
   * The CA certificate that matches the key, and so currently signs.
   * @throws Error if no certificate matches the key
   */
  get certificate(): X509Certificate {
    const signature = this.#signature();
    if (this.#certificate?.signature !== signature) {
      const key = createPrivateKey(readFileSync(this.files.keyFile));
      const found = parseCertificates(readFileSync(this.files.certFile)).find((one) => one.checkPrivateKey(key));
      if (!found) throw new Error(`no certificate in ${this.files.certFile} matches the key ${this.files.keyFile}`);
      this.#certificate = { signature, certificate: found };
    }
    return this.#certificate.certificate;
  }

  async #read(): Promise<CertificateAuthority> {
    const { certFile, keyFile } = this.files;
    const { loadCa } = await import('../../pki/certificate-authority.ts');
    return loadCa({ certificatePem: readFileSync(certFile, 'utf8'), keyPem: readFileSync(keyFile, 'utf8') });
  }

  #signature(): string {
    return [this.files.certFile, this.files.keyFile]
      .map((file) => {
        const { mtimeMs, size, ino } = statSync(file, { throwIfNoEntry: false }) ?? { mtimeMs: 0, size: 0, ino: 0 };
        return `${mtimeMs}/${size}/${ino}`;
      })
      .join(' ');
  }
}
