/**
 * Generates a key on the machine that will use it. Only the public key leaves the machine, with a signature as proof of
 * possession. This module avoids the X.509 library, which would add considerably to an agent's memory.
 */
import { createPublicKey, generateKeyPairSync, sign, verify } from 'node:crypto';

export interface NewKey {
  /** The P-256 private key, as PKCS #8 in PEM. */
  readonly keyPem: string;
  /** The SubjectPublicKeyInfo, for which `issueForKey` (certificate-authority.ts) issues a certificate. */
  readonly publicKeyPem: string;
}

export function createKey(): NewKey {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return {
    keyPem: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    publicKeyPem: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  };
}

/**
 * Signs a proof of possession. `purpose` binds it to one operation and identity, so that it cannot be reused for
 * another.
 */
export function proveKey({ keyPem, publicKeyPem }: NewKey, purpose: string): Uint8Array {
  return sign('sha256', signedText(publicKeyPem, purpose), keyPem);
}

/** Whether `proof` was signed for this purpose with the matching private key. */
export function hasKey(publicKeyPem: string, purpose: string, proof: Uint8Array): boolean {
  try {
    return verify('sha256', signedText(publicKeyPem, purpose), createPublicKey(publicKeyPem), proof);
  } catch {
    // The public key or the proof is malformed.
    return false;
  }
}

function signedText(publicKeyPem: string, purpose: string): Buffer {
  return Buffer.from(`trimast-key-1\n${purpose}\n${publicKeyPem.trim()}\n`);
}
