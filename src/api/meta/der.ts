/**
 * Splits DER (ITU-T X.690) into elements, so that validation can read parts of certificates and PKCS #10 requests.
 * Validation must be synchronous, and node:crypto cannot read PKCS #10.
 */

export const derTags = { bitString: 0x03, objectIdentifier: 0x06, sequence: 0x30 } as const;

export interface DerElement {
  readonly tag: number;
  /** The whole element, including tag and length. */
  readonly bytes: Buffer;
  readonly content: Buffer;
}

/** Splits `der` into consecutive elements. Returns undefined unless they fill it exactly. */
export function derElements(der: Buffer): DerElement[] | undefined {
  const elements: DerElement[] = [];
  for (let at = 0; at < der.length; ) {
    const first = der[at + 1];
    if (first === undefined) return undefined;
    const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
    const start = at + 2 + lengthBytes;
    if (first === 0x80 || lengthBytes > 4 || start > der.length) return undefined;
    const end = start + (lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes));
    if (end > der.length) return undefined;
    elements.push({ tag: der[at]!, bytes: der.subarray(at, end), content: der.subarray(start, end) });
    at = end;
  }
  return elements;
}

export interface SignedParts {
  readonly signed: DerElement;
  readonly algorithm: DerElement;
  readonly signature: Buffer;
}

/**
 * Splits a PKCS #10 request into its signed part, algorithm and signature. Returns undefined if `der` does not have
 * that structure.
 */
export function signedParts(der: Buffer): SignedParts | undefined {
  const [outer, ...trailing] = derElements(der) ?? [];
  if (outer?.tag !== derTags.sequence || trailing.length > 0) return undefined;
  const [signed, algorithm, bits, ...rest] = derElements(outer.content) ?? [];
  if (signed?.tag !== derTags.sequence || algorithm?.tag !== derTags.sequence) return undefined;
  if (bits?.tag !== derTags.bitString || rest.length > 0) return undefined;
  return { signed, algorithm, signature: bits.content.subarray(1) };
}
