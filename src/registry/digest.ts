/** Digests as OCI writes them, `ALGORITHM:HEX`. Pure. */
import { createHash, type Hash } from 'node:crypto';

const hexLengths = { sha256: 64, sha512: 128 } as const;

export type Algorithm = keyof typeof hexLengths;

/** A string that satisfies {@link isDigest}. */
export type Digest = string;

export function isDigest(text: string): boolean {
  const [algorithm = '', hex = '', ...rest] = text.split(':');
  if (!Object.hasOwn(hexLengths, algorithm) || rest.length > 0) return false;
  return hex.length === hexLengths[algorithm as Algorithm] && /^[0-9a-f]+$/.test(hex);
}

export function algorithmOf(digest: Digest): Algorithm {
  return digest.slice(0, digest.indexOf(':')) as Algorithm;
}

export function hexOf(digest: Digest): string {
  return digest.slice(digest.indexOf(':') + 1);
}

export function digestOf(algorithm: Algorithm, content: Uint8Array): Digest {
  return finish(algorithm, createHash(algorithm).update(content));
}

export function finish(algorithm: Algorithm, hash: Hash): Digest {
  return `${algorithm}:${hash.digest('hex')}`;
}
