/**
 * The stub PKCS #10 request (RFC 2986) of a PodCertificateRequest: a public key, and proof of possession of the private
 * key.
 */
import { constants, createPublicKey, type KeyObject, verify } from 'node:crypto';
import { derElements, type SignedParts, signedParts } from '../../meta/der.ts';

export interface StubRequest extends SignedParts {
  readonly publicKey: KeyObject;
}

const rsaPss = '2a864886f70d01010a';
/** Maps the encoded OID of a signature algorithm to its key type and possible digests. Ed25519 uses no digest. */
const algorithms = new Map<string, readonly [keyType: string, ...digests: (string | null)[]]>([
  ['2b6570', ['ed25519', null]],
  ['2a8648ce3d040302', ['ec', 'sha256']],
  ['2a8648ce3d040303', ['ec', 'sha384']],
  ['2a8648ce3d040304', ['ec', 'sha512']],
  ['2a864886f70d01010b', ['rsa', 'sha256']],
  ['2a864886f70d01010c', ['rsa', 'sha384']],
  ['2a864886f70d01010d', ['rsa', 'sha512']],
  [rsaPss, ['rsa', 'sha256', 'sha384', 'sha512']],
]);

/** Returns undefined if the bytes are not a PKCS #10 request with a readable public key. */
export function parseStubRequest(der: Buffer): StubRequest | undefined {
  const parts = signedParts(der);
  const [, , key] = (parts && derElements(parts.signed.content)) ?? [];
  if (!parts || !key) return undefined;
  try {
    return { ...parts, publicKey: createPublicKey({ key: key.bytes, format: 'der', type: 'spki' }) };
  } catch {
    return undefined;
  }
}

export function hasValidSignature({ signed, algorithm, signature, publicKey }: StubRequest): boolean {
  const id = derElements(algorithm.content)?.[0]?.content.toString('hex') ?? '';
  const [keyType, ...digests] = algorithms.get(id) ?? [];
  if (keyType !== publicKey.asymmetricKeyType) return false;
  const key = id === rsaPss ? { key: publicKey, padding: constants.RSA_PKCS1_PSS_PADDING } : publicKey;
  try {
    return digests.some((digest) => verify(digest, signed.bytes, key, signature));
  } catch {
    // The signature is malformed.
    return false;
  }
}
