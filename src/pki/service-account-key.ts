import { generateKeyPairSync } from 'node:crypto';

/** Generates a P-256 private key (PKCS #8 PEM) for signing service account tokens with ES256. */
export function createServiceAccountKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}
