/**
 * Kubernetes' provider `secretbox`: `k8s:enc:secretbox:v1:NAME:` | nonce (24 bytes) | tag (16 bytes) | ciphertext.
 * This is NaCl's XSalsa20-Poly1305, which node:crypto lacks.
 */

import { randomBytes } from 'node:crypto';
import { poly1305 as authenticate } from '@noble/ciphers/_poly1305.js';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { Cipher } from '../cipher.ts';

const nonceBytes = 24;
const tagBytes = 16;

export function secretbox(name: string, key: Uint8Array): Cipher {
  const prefix = `k8s:enc:secretbox:v1:${name}:`;
  return {
    prefix,
    seal(plain) {
      const nonce = randomBytes(nonceBytes);
      return Buffer.concat([Buffer.from(prefix), nonce, sealBox(key, nonce, plain)]);
    },
    open: (sealed) => openBox(key, sealed.subarray(0, nonceBytes), sealed.subarray(nonceBytes)),
  };
}

/** Returns tag | ciphertext. */
export function sealBox(key: Uint8Array, nonce: Uint8Array, plain: Uint8Array): Buffer {
  return Buffer.from(xsalsa20poly1305(key, nonce).encrypt(plain));
}

/** @throws Error if the value was modified or encrypted with another key */
export function openBox(key: Uint8Array, nonce: Uint8Array, sealed: Uint8Array): Buffer {
  if (nonce.length < nonceBytes || sealed.length < tagBytes) throw new Error('the encrypted value is truncated');
  try {
    return Buffer.from(xsalsa20poly1305(key, nonce).decrypt(sealed));
  } catch (cause) {
    throw new Error('the value was changed, or encrypted with another key', { cause });
  }
}

/** The authentication tag of RFC 8439, section 2.5. */
export function poly1305(oneTimeKey: Uint8Array, message: Uint8Array): Buffer {
  return Buffer.from(authenticate(message, oneTimeKey));
}
