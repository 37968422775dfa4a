/**
 * Stub requests and certificates for tests. Their private keys were discarded. Every certificate is valid from the
 * harness's `nowMs`. Leaves are valid for one day unless their name says otherwise.
 */
import { readFileSync } from 'node:fs';

type Named = 'ca' | 'caWithoutSigningUsage' | 'notCa' | 'shortLeaf' | 'longLeaf' | 'badNameLeaf';

interface Certificates extends Readonly<Record<Named, string>> {
  /** Base64 of PKCS #10, by key type. */
  readonly requests: Readonly<Record<string, string>>;
  /** PEM, issued to the key of the request with the same key type. */
  readonly leaves: Readonly<Record<string, string>>;
}

export const certificates: Certificates = JSON.parse(
  readFileSync(new URL('../testdata/certificates.json', import.meta.url), 'utf8'),
);

export function pemOf(type: string, der: Buffer): string {
  return `-----BEGIN ${type}-----\n${der.toString('base64')}\n-----END ${type}-----\n`;
}
