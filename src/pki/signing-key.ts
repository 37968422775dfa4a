/** Imports the private key of a CA: RSA, or ECDSA with P-256, P-384 or P-521, as unencrypted PEM. */
import { createPrivateKey, type KeyObject, webcrypto } from 'node:crypto';

/** The algorithm parameters for WebCrypto and the X.509 library. */
export type SigningAlgorithm =
  | { readonly name: 'ECDSA'; readonly namedCurve: string; readonly hash: string }
  | { readonly name: 'RSASSA-PKCS1-v1_5'; readonly hash: string };

export interface SigningKey {
  readonly key: webcrypto.CryptoKey;
  readonly algorithm: SigningAlgorithm;
}

/** Maps OpenSSL curve names to the WebCrypto name and a hash of matching strength. */
const curves: Readonly<Record<string, { readonly namedCurve: string; readonly hash: string }>> = {
  prime256v1: { namedCurve: 'P-256', hash: 'SHA-256' },
  secp384r1: { namedCurve: 'P-384', hash: 'SHA-384' },
  secp521r1: { namedCurve: 'P-521', hash: 'SHA-512' },
};

/** @throws Error for a malformed or encrypted key, or an unsupported key type */
export async function importSigningKey(pem: string): Promise<SigningKey> {
  const key = parseKey(pem);
  const algorithm = algorithmOf(key);
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return { algorithm, key: await webcrypto.subtle.importKey('pkcs8', der, algorithm, false, ['sign']) };
}

function parseKey(pem: string): KeyObject {
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(pem))
    throw new Error(
      'the private key is encrypted, and Trimast cannot prompt for a passphrase: decrypt the key with "openssl pkey"',
    );
  return createPrivateKey(pem);
}

function algorithmOf(key: KeyObject): SigningAlgorithm {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  const curve = type === 'ec' ? curves[details?.namedCurve ?? ''] : undefined;
  if (curve) return { name: 'ECDSA', ...curve };
  if (type === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  throw new Error(
    `a key of type ${details?.namedCurve ?? type} cannot sign certificates: use RSA, or ECDSA with P-256, P-384 or P-521`,
  );
}
