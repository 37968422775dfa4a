/**
 * The JSON messages of certificate renewal, served under `/trimast/certificates` on the API and gRPC ports. The client
 * certificate identifies the member, which may renew only that certificate.
 */

/** The body of POST /trimast/certificates/report, in which a member reports its trusted CAs. */
export interface MemberReport {
  /** The SHA-256 fingerprints of the CAs that the member trusts. */
  readonly trusted: readonly string[];
}

export interface ReportAnswer {
  /** The CAs that the member should trust, as PEM. `drop` lists the fingerprints of those to remove. */
  readonly trust: string;
  readonly drop: readonly string[];
  /** Whether to renew the certificate now, even if it is not due, for example because its CA is being replaced. */
  readonly renew: boolean;
  /** The delay until the next report. */
  readonly againMs: number;
}

/** The body of POST /trimast/certificates/renew. */
export interface RenewRequest {
  /** The SubjectPublicKeyInfo, as PEM, of the member's new key. */
  readonly publicKey: string;
  /** The proof of possession for {@link renewalPurpose}, in base64. */
  readonly proof: string;
}

export interface RenewAnswer {
  /** The certificate and its intermediates, as PEM. */
  readonly certificate: string;
}

export const certificatesPath = '/trimast/certificates';

export function renewalPurpose(commonName: string): string {
  return `renew ${commonName}`;
}
