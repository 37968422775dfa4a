/**
 * Reads credentials from files that another process rotates, such as a projected service account token or a renewed
 * client certificate.
 */
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import type { CredentialSource, Credentials } from './source.ts';

/** The age at which `get` reads the files again. client-go rereads a token file at the same interval. */
export const rereadIntervalMs = 60_000;

/** The absolute paths of the credential files. A file takes precedence over the corresponding fixed credential. */
export type CredentialFiles = Credentials;

export class FileCredentials implements CredentialSource {
  readonly #files: CredentialFiles;
  #current: Credentials;
  #readAtMs = performance.now();

  /** @throws Error if a file cannot be read, except that a fixed token replaces an unreadable token file */
  constructor(files: CredentialFiles, fixed: Credentials = {}) {
    this.#files = files;
    this.#current = {
      token: readable(files.token) ?? fixed.token ?? (files.token && readToken(files.token)),
      ...this.#readPair(fixed),
    };
  }

  /** The credentials that were last read successfully. */
  get current(): Credentials {
    return this.#current;
  }

  async get(): Promise<Credentials> {
    if (performance.now() - this.#readAtMs >= rereadIntervalMs) this.#reread();
    return this.#current;
  }

  reject(used: Credentials): void {
    if (used === this.#current) this.#reread();
  }

  /**
   * Reads the files again. If a file is missing or half written because it is being replaced, its last good content
   * stays in use.
   */
  #reread(): void {
    const last = this.#current;
    this.#readAtMs = performance.now();
    this.#current = {
      ...last,
      token: readable(this.#files.token) ?? last.token,
      ...orUndefined(() => {
        const pair = this.#readPair(last);
        if (pair.cert !== last.cert || pair.key !== last.key) createSecureContext(pair);
        return pair;
      }),
    };
  }

  #readPair({ cert, key }: Credentials): Pick<Credentials, 'cert' | 'key'> {
    const files = this.#files;
    return {
      cert: files.cert ? readFileSync(files.cert, 'utf8') : cert,
      key: files.key ? readFileSync(files.key, 'utf8') : key,
    };
  }
}

function readToken(file: string): string {
  const token = readFileSync(file, 'utf8').trim();
  if (token === '') throw new Error(`the token file ${file} is empty`);
  return token;
}

function readable(file: string | undefined): string | undefined {
  return file === undefined ? undefined : orUndefined(() => readToken(file));
}

function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
