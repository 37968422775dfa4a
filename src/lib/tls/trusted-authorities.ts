/**
 * Updates `ca.crt`, the CAs that a member trusts. During a rotation it holds the old and the new CA. Members on one
 * machine may share the file and learn of a change at different times, so each adds and removes individual CAs instead
 * of overwriting the file with its own, possibly stale, list.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { writeDurably } from './pair-files.ts';
import { splitCertificates } from './pem.ts';

export interface TrustedAuthorities {
  /** The CAs to add, as PEM. */
  readonly trust: string;
  /** The SHA-256 fingerprints, in the Node.js format, of the CAs to remove. */
  readonly drop: readonly string[];
}

export function fingerprintsOf(pem: string | Buffer): string[] {
  return splitCertificates(pem).map((one) => new X509Certificate(one).fingerprint256);
}

/** Returns the new content of the file. Pure. */
export function mergeAuthorities(present: string, { trust, drop }: TrustedAuthorities): string {
  const seen = new Set(drop);
  const kept = [...splitCertificates(present), ...splitCertificates(trust)].filter((one) => {
    const { fingerprint256 } = new X509Certificate(one);
    if (seen.has(fingerprint256)) return false;
    seen.add(fingerprint256);
    return true;
  });
  return kept.join('');
}

/** Returns true if the file was changed. An update that would remove every CA is skipped. */
export function updateAuthorities(caFile: string, wanted: TrustedAuthorities): boolean {
  const present = readFileSync(caFile, 'utf8');
  const merged = mergeAuthorities(present, wanted);
  if (merged === '' || fingerprintsOf(merged).join() === fingerprintsOf(present).join()) return false;
  writeDurably(caFile, merged, 0o644);
  return true;
}
