/** Kubernetes' providers `aescbc` and `aesgcm`, with exactly the same stored format. */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import type { Cipher } from '../cipher.ts';

const blockBytes = 16;
const nonceBytes = 12;
const tagBytes = 16;

/** `k8s:enc:aescbc:v1:NAME:` | IV (16 bytes) | ciphertext, padded as in PKCS #7. The value is not authenticated. */
export function aesCbc(name: string, key: Uint8Array): Cipher {
  const algorithm = `aes-${key.length * 8}-cbc`;
  return {
    prefix: `k8s:enc:aescbc:v1:${name}:`,
    seal(plain) {
      const iv = randomBytes(blockBytes);
      const cipher = createCipheriv(algorithm, key, iv);
      return Buffer.concat([Buffer.from(this.prefix), iv, cipher.update(plain), cipher.final()]);
    },
    open(sealed) {
      const decipher = createDecipheriv(algorithm, key, sealed.subarray(0, blockBytes));
      return Buffer.concat([decipher.update(sealed.subarray(blockBytes)), decipher.final()]);
    },
  };
}

/** `k8s:enc:aesgcm:v1:NAME:` | nonce (12 bytes) | ciphertext | tag (16 bytes). The store key is authenticated too. */
export function aesGcm(name: string, key: Uint8Array): Cipher {
  const prefix = `k8s:enc:aesgcm:v1:${name}:`;
  return {
    prefix,
    seal: (plain, context) => Buffer.concat([Buffer.from(prefix), sealGcm(key, plain, context)]),
    open: (sealed, context) => openGcm(key, sealed, context),
  };
}

/** Returns nonce | ciphertext | tag. */
export function sealGcm(key: Uint8Array, plain: Uint8Array, context: string): Buffer {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(gcmOf(key), key, nonce);
  cipher.setAAD(Buffer.from(context, 'latin1'));
  const content = cipher.update(plain);
  cipher.final();
  return Buffer.concat([nonce, content, cipher.getAuthTag()]);
}

/** @throws Error if the value was modified, moved to another store key, or encrypted with another key */
export function openGcm(key: Uint8Array, sealed: Uint8Array, context: string): Buffer {
  if (sealed.length < nonceBytes + tagBytes) throw new Error('the encrypted value is truncated');
  const decipher = createDecipheriv(gcmOf(key), key, sealed.subarray(0, nonceBytes));
  decipher.setAAD(Buffer.from(context, 'latin1'));
  decipher.setAuthTag(sealed.subarray(-tagBytes));
  const plain = decipher.update(sealed.subarray(nonceBytes, -tagBytes));
  decipher.final();
  return plain;
}

function gcmOf(key: Uint8Array): 'aes-128-gcm' | 'aes-192-gcm' | 'aes-256-gcm' {
  return `aes-${(key.length * 8) as 128 | 192 | 256}-gcm`;
}
