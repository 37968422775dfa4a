/**
 * A join token has the form `ROLE.ID.SECRET.AUTHORITY`. The ID has 8 characters, the secret 24 and `AUTHORITY` 52, all
 * in lower-case base32 (RFC 4648).
 *
 * `AUTHORITY` is the SHA-256 of the cluster CA's public key. The joining host uses it to verify the server before it
 * sends the secret. The cluster stores only the secret's hash.
 */
import { createHash, randomBytes, timingSafeEqual, type X509Certificate } from 'node:crypto';

export const joinRoles = ['worker', 'master'] as const;
export type JoinRole = (typeof joinRoles)[number];

export interface JoinToken {
  readonly role: JoinRole;
  readonly id: string;
  readonly secret: string;
  readonly authority: string;
}

const idBytes = 5;
const secretBytes = 15;
const form = /^(worker|master)\.([a-z2-7]{8})\.([a-z2-7]{24})\.([a-z2-7]{52})$/;
const alphabet = 'abcdefghijklmnopqrstuvwxyz234567';

export function createJoinToken(role: JoinRole, authority: string): JoinToken {
  return { role, id: base32(randomBytes(idBytes)), secret: base32(randomBytes(secretBytes)), authority };
}

export function formatJoinToken({ role, id, secret, authority }: JoinToken): string {
  return [role, id, secret, authority].join('.');
}

/** Returns undefined if the text is not a complete join token. */
export function parseJoinToken(text: string): JoinToken | undefined {
  const [, role, id, secret, authority] = form.exec(text) ?? [];
  return role === undefined ? undefined : { role: role as JoinRole, id: id!, secret: secret!, authority: authority! };
}

/** Hashes the CA's public key, so a CA certificate that is reissued with the same key keeps its hash. */
export function authorityHash(certificate: X509Certificate): string {
  return base32(
    createHash('sha256')
      .update(certificate.publicKey.export({ type: 'spki', format: 'der' }))
      .digest(),
  );
}

export function secretHash(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

export function isSecretOf(secret: string, hash: string): boolean {
  const [given, kept] = [Buffer.from(secretHash(secret)), Buffer.from(hash)];
  return given.length === kept.length && timingSafeEqual(given, kept);
}

function base32(bytes: Uint8Array): string {
  let text = '';
  let bits = 0;
  let value = 0;
  for (const byte of bytes) {
    value = (value << 8) | byte;
    for (bits += 8; bits >= 5; bits -= 5) text += alphabet[(value >>> (bits - 5)) & 31];
    value &= (1 << bits) - 1;
  }
  return bits > 0 ? text + alphabet[(value << (5 - bits)) & 31] : text;
}
