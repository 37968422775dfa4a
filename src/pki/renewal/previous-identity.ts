/**
 * The certificate and key that a member had before its last renewal, as one PEM file beside its key. A certificate that
 * was signed while clocks were ahead is refused once they are corrected. The member can then authenticate with the
 * previous certificate to request a new one.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { TlsFiles } from '../../lib/grpc/service.ts';
import { writeDurably } from '../../lib/tls/pair-files.ts';
import type { IdentityPems } from '../../lib/tls/reloading-certificates.ts';

const fileOf = ({ keyFile }: TlsFiles) => `${keyFile}.previous`;

export function savePreviousIdentity(files: TlsFiles, { cert, key }: IdentityPems): void {
  writeDurably(fileOf(files), `${cert}\n${key}`, 0o600);
}

export function readPreviousIdentity(files: TlsFiles): IdentityPems | undefined {
  if (!existsSync(fileOf(files))) return undefined;
  const pem = readFileSync(fileOf(files));
  return { ca: readFileSync(files.caFile), cert: pem, key: pem };
}
