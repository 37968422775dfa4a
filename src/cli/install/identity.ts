/** The CA certificates and a client certificate with its key, as PEM, for API clients. */
import { readFileSync } from 'node:fs';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import type { MachinePaths } from './machine-paths.ts';

export interface Identity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export function identityFrom(paths: MachinePaths, name: string): Identity {
  const { caFile, certFile, keyFile } = new PkiDirectory(paths.pkiDir).files(name);
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file, 'utf8'));
  return { ca: ca!, cert: cert!, key: key! };
}
