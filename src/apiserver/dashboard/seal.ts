/**
 * Encrypts values that only this cluster's masters can create and read. The format is AES-256-GCM, in base64url:
 *
 *   nonce (12 bytes) · tag (16) · JSON
 *
 * The purpose is the additional authenticated data, so a value sealed for one purpose is invalid for another.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, type KeyObject, randomBytes } from 'node:crypto';

const algorithm = 'aes-256-gcm';
const nonceBytes = 12;
const tagBytes = 16;

export type Purpose = 'session' | 'code' | 'sign-in' | 'renewal' | 'registry';

export class Seal {
  readonly #key: Buffer;
  /** A short hash of the key, which distinguishes clusters without revealing the key. */
  readonly name: string;

  /** `secret` is a private key that all masters share. */
  constructor(secret: KeyObject) {
    const bytes = secret.export({ type: 'pkcs8', format: 'der' });
    this.#key = Buffer.from(hkdfSync('sha256', bytes, '', 'trimast dashboard', 32));
    this.name = createHash('sha256').update(this.#key).digest('hex').slice(0, 8);
  }

  close(purpose: Purpose, value: object): string {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv(algorithm, this.#key, nonce).setAAD(Buffer.from(purpose));
    const sealed = Buffer.concat([cipher.update(JSON.stringify(value)), cipher.final()]);
    return Buffer.concat([nonce, cipher.getAuthTag(), sealed]).toString('base64url');
  }

  /** Returns undefined if the text is from another cluster, is for another purpose, or was tampered with. */
  open(purpose: Purpose, text: string): unknown {
    const bytes = Buffer.from(text, 'base64url');
    if (bytes.length <= nonceBytes + tagBytes) return undefined;
    const nonce = bytes.subarray(0, nonceBytes);
    const decipher = createDecipheriv(algorithm, this.#key, nonce, { authTagLength: tagBytes });
    decipher.setAAD(Buffer.from(purpose)).setAuthTag(bytes.subarray(nonceBytes, nonceBytes + tagBytes));
    try {
      return JSON.parse(
        Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]).toString(),
      );
    } catch {
      return undefined;
    }
  }
}
