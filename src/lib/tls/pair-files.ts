/**
 * Replaces a certificate and its key as a unit, although two files cannot be renamed atomically. The new pair is first
 * written to `KEY.next`, and then to the two files. A reader that finds a mismatched pair completes the replacement
 * from `KEY.next`, so neither a crash nor a concurrent read yields half a pair. A lock file serializes writers.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { closeSync, existsSync, openSync, readFileSync, rmSync, statSync } from 'node:fs';
import { replaceFileSync } from '../fs/durable-file.ts';

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface Pair {
  /** The certificate, followed by its intermediate CAs. */
  readonly certificatePem: string;
  readonly keyPem: string;
}

/** Writing takes milliseconds: a lock this old was left behind by a crash. */
const staleLockMs = 10_000;
const keyBlock = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?-----END [A-Z ]*PRIVATE KEY-----\n?/;

/** Replaces the file atomically. The content is on disk when the call returns. */
export function writeDurably(path: string, content: string, mode: number): void {
  replaceFileSync(path, content, mode);
}

/**
 * Replaces the pair and returns true. Returns false without writing if the lock file exists, even a stale one, or if
 * `unless` returns true.
 */
export function replacePair(files: PairFiles, pair: Pair, unless: () => boolean = () => false): boolean {
  const lock = `${files.keyFile}.lock`;
  if (!takeLock(lock)) return false;
  try {
    if (unless()) return false;
    writeDurably(nextOf(files), pair.keyPem + pair.certificatePem, 0o600);
    complete(files, pair);
    return true;
  } finally {
    rmSync(lock, { force: true });
  }
}

/** Completes an interrupted replacement if it left the certificate and key mismatched. */
export function settlePair(files: PairFiles): void {
  const next = nextOf(files);
  if (!existsSync(next) || pairFits(files)) return;
  const text = readFileSync(next, 'utf8');
  const [keyPem] = keyBlock.exec(text) ?? [];
  if (keyPem !== undefined) complete(files, { keyPem, certificatePem: text.replace(keyPem, '') });
}

/** Whether both files exist and the key matches the certificate. */
export function pairFits({ certFile, keyFile }: PairFiles): boolean {
  try {
    return new X509Certificate(readFileSync(certFile)).checkPrivateKey(createPrivateKey(readFileSync(keyFile)));
  } catch {
    // A file is missing or damaged.
    return false;
  }
}

function complete(files: PairFiles, { certificatePem, keyPem }: Pair): void {
  writeDurably(files.keyFile, keyPem, 0o600);
  writeDurably(files.certFile, certificatePem, 0o644);
  rmSync(nextOf(files), { force: true });
}

function nextOf({ keyFile }: PairFiles): string {
  return `${keyFile}.next`;
}

function takeLock(path: string): boolean {
  try {
    closeSync(openSync(path, 'wx', 0o600));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const takenMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  // Remove a stale lock, so that the next attempt succeeds.
  if (takenMs !== undefined && Math.abs(Date.now() - takenMs) > staleLockMs) rmSync(path, { force: true });
  return false;
}
