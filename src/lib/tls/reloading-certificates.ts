/**
 * Reloads certificates when their files change, so that they can be rotated without a restart. New connections use the
 * new certificates, and existing ones continue. A mismatched pair or an unreadable file is reported once per change,
 * and the last good certificates stay in use.
 *  By default, the files are polled every {@link refreshIntervalMs} while there is a listener, such as a server or
 *  channel.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import type * as grpc from '@grpc/grpc-js';
import type { TlsFiles } from '../grpc/service.ts';
import { settlePair } from './pair-files.ts';
import { parseCertificates } from './pem.ts';

export const refreshIntervalMs = 1_000;

/** PEM data, under the option names of node:tls. */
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

/** @throws Error if a file is missing or invalid, or if the key does not match the certificate. */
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
    throw new Error(`the private key "${keyFile}" does not match the certificate "${certFile}"`);
  return pems;
}

/** Returns a string made of each file's modification time, size and inode, to detect changes. */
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

  /**
   * `watches: false` disables polling, for a caller that runs {@link refresh} after every change.
   *
   * @throws Error if the files are unusable
   */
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
    // Defer the first update: grpc-js is ready for it only after it has registered the listener.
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

  /** The certificates as last loaded. Files are polled only while there is a listener. */
  get current(): IdentityPems {
    const { caCertificate: ca, certificate: cert, privateKey: key } = this.#pems;
    return { ca, cert, key };
  }

  /** Calls `listener` after every change. Returns a function that unsubscribes. */
  onChange(listener: (pems: IdentityPems) => void): () => void {
    const changed = () => listener(this.current);
    this.#identityListeners.add(changed);
    this.#watch();
    return () => this.removeIdentityCertificateListener(changed);
  }

  /** Reloads the files if they have changed. */
  refresh(): void {
    const found = signature(this.#files);
    if (found === this.#signature) return;
    this.#signature = found;
    try {
      this.#pems = read(this.#files);
    } catch (error) {
      this.#onProblem(
        `the certificate files have changed but are unusable, so the previous certificates stay in use: ${(error as Error).message}`,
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
