/**
 * Certificates that are read again when their files change, so that they can be rotated while the program runs: new connections use the
 * new ones, existing connections go on. A pair that does not fit together (a rotation half done) or a file that cannot be read is
 * reported once and the last good certificates stay in use.
 *
 * Files are looked at every {@link refreshIntervalMs}, and only while a server or channel uses them.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import type * as grpc from '@grpc/grpc-js';
import type { TlsFiles } from '../grpc/service.ts';
import { settlePair } from './pair-files.ts';
import { parseCertificates } from './pem.ts';

export const refreshIntervalMs = 1_000;

/** In PEM, by the names that node:tls has for them. */
export interface IdentityPems {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

interface Pems {
  readonly caCertificate: Buffer;
  readonly certificate: Buffer;
  readonly privateKey: Buffer;
}

type CaListener = grpc.experimental.CaCertificateUpdateListener;
type IdentityListener = grpc.experimental.IdentityCertificateUpdateListener;

/** @throws Error when a file is missing or the key is not that of the certificate. */
function read(files: TlsFiles): Pems {
  const { caFile, certFile, keyFile } = files;
  settlePair(files);
  const pems = {
    caCertificate: readFileSync(caFile),
    certificate: readFileSync(certFile),
    privateKey: readFileSync(keyFile),
  };
  parseCertificates(pems.caCertificate);
  if (!new X509Certificate(pems.certificate).checkPrivateKey(createPrivateKey(pems.privateKey)))
    throw new Error(`"${keyFile}" is not the key of "${certFile}"`);
  return pems;
}

/** Changes with every change of one of the files. */
function signature({ caFile, certFile, keyFile }: TlsFiles): string {
  const one = (file: string) => {
    const { mtimeMs, size, ino } = statSync(file, { throwIfNoEntry: false }) ?? { mtimeMs: 0, size: 0, ino: 0 };
    return `${mtimeMs}/${size}/${ino}`;
  };
  return [caFile, certFile, keyFile].map(one).join(' ');
}

export class ReloadingCertificates implements grpc.experimental.CertificateProvider {
  readonly #files: TlsFiles;
  readonly #onProblem: (message: string) => void;
  readonly #watches: boolean;
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();
  #pems: Pems;
  #signature: string;
  #timer: NodeJS.Timeout | undefined;

  /** `watches`: false when {@link refresh} is called after every change. @throws Error when the files cannot be used now. */
  constructor(files: TlsFiles, onProblem: (message: string) => void = () => undefined, { watches = true } = {}) {
    this.#watches = watches;
    this.#files = files;
    this.#onProblem = onProblem;
    this.#signature = signature(files);
    this.#pems = read(files);
  }

  addCaCertificateListener(listener: CaListener): void {
    this.#caListeners.add(listener);
    this.#watch();
    // Not at once: grpc-js listens first and is ready for the answer only afterwards.
    process.nextTick(() => listener(this.#pems));
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#caListeners.delete(listener);
    this.#watch();
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.add(listener);
    this.#watch();
    process.nextTick(() => listener(this.#pems));
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.delete(listener);
    this.#watch();
  }

  /** As they are now, as far as somebody listens to changes. */
  get current(): IdentityPems {
    const { caCertificate: ca, certificate: cert, privateKey: key } = this.#pems;
    return { ca, cert, key };
  }

  /** Called with every change, until what is returned is called. */
  onChange(listener: (pems: IdentityPems) => void): () => void {
    const changed = () => listener(this.current);
    this.#identityListeners.add(changed);
    this.#watch();
    return () => this.removeIdentityCertificateListener(changed);
  }

  /** Looks at the files now. */
  refresh(): void {
    const found = signature(this.#files);
    if (found === this.#signature) return;
    this.#signature = found;
    try {
      this.#pems = read(this.#files);
    } catch (error) {
      this.#onProblem(
        `certificates have changed and cannot be used, the last good ones stay: ${(error as Error).message}`,
      );
      return;
    }
    for (const listener of this.#identityListeners) listener(this.#pems);
    for (const listener of this.#caListeners) listener(this.#pems);
  }

  #watch(): void {
    const used = this.#watches && this.#caListeners.size + this.#identityListeners.size > 0;
    if (used && !this.#timer) this.#timer = setInterval(() => this.refresh(), refreshIntervalMs).unref();
    if (!used) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}
