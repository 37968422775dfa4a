/**
 * A master's identity, independent of its addresses and certificates: an Ed25519 key pair that is created at its first
 * start and is not rotated.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { makeDirectorySync, replaceFileSync } from '../../lib/fs/durable-file.ts';
import { refuseEmptyFiles } from '../../lib/fs/empty-file.ts';

export interface IdentityKey {
  /** SubjectPublicKeyInfo in DER. */
  readonly publicKey: Uint8Array;
  sign(text: string): Uint8Array;
}

/**
 * Loads the key. A missing file is created, readable only by its owner.
 * @throws Error if the file exists but holds no valid key
 */
export function loadIdentityKey(file: string): IdentityKey {
  if (!existsSync(file)) {
    const { privateKey } = generateKeyPairSync('ed25519');
    makeDirectorySync(dirname(file), 0o777);
    replaceFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  }
  refuseEmptyFiles([file]);
  let key: KeyObject;
  try {
    key = createPrivateKey(readFileSync(file));
  } catch (cause) {
    throw new Error(
      `the identity key ${file} cannot be read: restore it from a copy, or remove the file and replace the member`,
      {
        cause,
      },
    );
  }
  return {
    publicKey: createPublicKey(key).export({ type: 'spki', format: 'der' }),
    sign: (text) => sign(undefined, Buffer.from(text), key),
  };
}

export function verifySignature(publicKey: Uint8Array, text: string, signature: Uint8Array): boolean {
  try {
    const key = createPublicKey({ key: Buffer.from(publicKey), type: 'spki', format: 'der' });
    return key.asymmetricKeyType === 'ed25519' && verify(undefined, Buffer.from(text), key, signature);
  } catch {
    // A malformed key cannot verify any signature.
    return false;
  }
}
