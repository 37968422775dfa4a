/** Reads PEM text (RFC 7468) as Go's `encoding/pem` does: it skips malformed blocks and any text between blocks. */
import { X509Certificate } from 'node:crypto';

export interface PemBlock {
  readonly type: string;
  readonly hasHeaders: boolean;
  readonly der: Buffer;
}

const beginLine = /^-----BEGIN (.*)-----$/;

export function pemBlocks(text: string): PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: { type: string; hasHeaders: boolean; base64: string } | undefined;
  for (const line of text.split('\n').map((one) => one.trimEnd())) {
    const type = beginLine.exec(line)?.[1];
    if (type !== undefined) open = { type, hasHeaders: false, base64: '' };
    else if (!open) continue;
    else if (line.startsWith('-----END ')) {
      const { base64, ...head } = open;
      const isWellFormed =
        line === `-----END ${head.type}-----` && base64.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(base64);
      if (isWellFormed) blocks.push({ ...head, der: Buffer.from(base64, 'base64') });
      open = undefined;
    } else if (open.base64 === '' && line.includes(':')) open.hasHeaders = true;
    else open.base64 += line.replace(/\s/g, '');
  }
  return blocks;
}

/** Undefined if the bytes are not an X.509 certificate. */
export function parseCertificate(der: Buffer): X509Certificate | undefined {
  try {
    const certificate = new X509Certificate(der);
    // Require the exact DER bytes. OpenSSL ignores trailing bytes and also accepts PEM, but Go's parser does neither.
    return certificate.raw.equals(der) ? certificate : undefined;
  } catch {
    return undefined;
  }
}
