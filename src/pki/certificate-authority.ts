/**
 * The cluster's X.509 v3 CA (RFC 5280), either generated (ECDSA P-256) or provided by the user. Masters, agents and
 * other holders of its certificates authenticate with them. The common name is the user, and each organization is a
 * group.
 */

import { createPrivateKey, createPublicKey, randomBytes, webcrypto, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { serialIssuedAt } from '../lib/tls/issued-at.ts';
import { parseCertificates, splitCertificates } from '../lib/tls/pem.ts';
import { backdateMs, certificateDays, shortestLifeMs } from './life.ts';
import { importSigningKey, type SigningAlgorithm } from './signing-key.ts';
import { x509 } from './x509-library.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const dayMs = 24 * 60 * 60 * 1000;
const authorityDays = 3650;

export interface CertificateAndKey {
  readonly certificatePem: string;
  /** The private key, as PKCS #8 in PEM. */
  readonly keyPem: string;
}

export type CertificateUsage = 'client' | 'server';

export interface CertificateRequest {
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly dnsNames?: readonly string[];
  readonly ips?: readonly string[];
  readonly usages: readonly CertificateUsage[];
  /**
   * The lifetime in days, which may be fractional. Defaults to {@link certificateDays}, must be at least
   * {@link shortestLifeMs}, and is capped at the CA's expiry.
   */
  readonly days?: number;
  /** When the identity was first issued (`issued-at.ts`). Default: the current time. */
  readonly issuedMs?: number;
}

/** A CA that is parsed once and ready to sign. */
export interface CertificateAuthority extends CertificateAndKey {
  readonly certificate: x509.X509Certificate;
  readonly signingKey: CryptoKey;
  readonly signingAlgorithm: SigningAlgorithm;
  /**
   * The PEM appended to every issued certificate: the chain from this CA up to but excluding its root, and any
   * cross-signed certificates from older CAs.
   */
  readonly chainPem: string;
}

type CryptoKey = webcrypto.CryptoKey;

export async function createCa(commonName: string, days = authorityDays): Promise<CertificateAuthority> {
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const nowMs = Date.now();
  const lifeMs = days * dayMs;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serialNumber(),
    name: distinguishedName(commonName, []),
    notBefore: new Date(nowMs - backdateMs(lifeMs)),
    notAfter: new Date(nowMs + lifeMs),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return {
    certificate,
    signingKey: keys.privateKey,
    signingAlgorithm: algorithm,
    chainPem: '',
    certificatePem: pemOf(certificate),
    keyPem: await exportKey(keys.privateKey),
  };
}

/**
 * Loads the CA whose certificate matches the key. `certificatePem` may also hold other trusted CAs and the chain from
 * an intermediate CA to its root.
 *
 * @throws Error if the key is unusable, no certificate matches it, the matching one is not a CA, or its chain is
 * incomplete
 */
export async function loadCa({ certificatePem, keyPem }: CertificateAndKey): Promise<CertificateAuthority> {
  const { key: signingKey, algorithm: signingAlgorithm } = await importSigningKey(keyPem);
  const all = parseCertificates(certificatePem);
  const privateKey = createPrivateKey(keyPem);
  const [own] = all
    .filter((one) => one.checkPrivateKey(privateKey))
    .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  if (!own) throw new Error('none of the certificates matches the private key');
  if (!own.ca) throw new Error(`the certificate of "${own.subject}" cannot sign other certificates: it is not a CA`);
  const certificate = new x509.X509Certificate(own.raw);
  // Cross-signed certificates from older CAs are stored after the key.
  const chainPem = chainToRoot(own, all) + splitCertificates(keyPem).join('');
  return { certificate, signingKey, signingAlgorithm, chainPem, certificatePem, keyPem };
}

/** Returns the chain from `authority` up to but excluding the self-signed root. Verifiers need every intermediate. */
function chainToRoot(authority: X509Certificate, known: readonly X509Certificate[]): string {
  const way: X509Certificate[] = [];
  for (let current = authority; !isRoot(current); ) {
    way.push(current);
    const issuer = known.find((one) => current.checkIssued(one) && current.verify(one.publicKey) && !way.includes(one));
    if (!issuer)
      throw new Error(
        `"${current.subject}" was signed by "${current.issuer}", whose certificate is missing: append the full chain, up to the root`,
      );
    current = issuer;
  }
  return way.map((one) => one.toString()).join('');
}

function isRoot(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

/**
 * Issues a certificate with a new key.
 * @throws RangeError for an invalid IP address, an empty common name or too short a lifetime; Error if the CA has
 * expired
 */
export async function issueCertificate(
  ca: CertificateAuthority,
  request: CertificateRequest,
): Promise<CertificateAndKey> {
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  return { certificatePem: await sign(ca, request, keys.publicKey), keyPem: await exportKey(keys.privateKey) };
}

/**
 * Issues a certificate for a key that the requester keeps. `publicKeyPem` is a SubjectPublicKeyInfo, as from
 * `createKey` (new-key.ts). Returns the certificate and its intermediates as PEM. The caller must have authenticated
 * the requester and verified its possession of the key.
 *
 * @throws RangeError as {@link issueCertificate} does; Error for an invalid public key
 */
export async function issueForKey(
  ca: CertificateAuthority,
  request: CertificateRequest,
  publicKeyPem: string,
): Promise<string> {
  const der = createPublicKey(publicKeyPem).export({ type: 'spki', format: 'der' });
  return sign(ca, request, new x509.PublicKey(der));
}

async function sign(
  ca: CertificateAuthority,
  request: CertificateRequest,
  publicKey: CryptoKey | x509.PublicKey,
): Promise<string> {
  const { commonName, organizations, dnsNames = [], ips = [], usages, days = certificateDays } = request;
  if (commonName === '') throw new RangeError('cannot issue a certificate: the common name is empty');
  for (const ip of ips)
    if (isIP(ip) === 0) throw new RangeError(`cannot issue a certificate: "${ip}" is not an IP address`);
  const lifeMs = days * dayMs;
  if (!(lifeMs >= shortestLifeMs))
    throw new RangeError(
      `cannot issue a certificate with a lifetime of ${days} days: the lifetime must be at least a minute`,
    );
  const nowMs = Date.now();
  const authorityEndsMs = ca.certificate.notAfter.getTime();
  if (authorityEndsMs <= nowMs)
    throw new Error(`the CA "${ca.certificate.subject}" expired at ${ca.certificate.notAfter.toISOString()}`);
  const alternativeNames: x509.JsonGeneralNames = [
    ...dnsNames.map((value) => ({ type: 'dns', value }) as const),
    ...ips.map((value) => ({ type: 'ip', value }) as const),
  ];
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialIssuedAt(request.issuedMs ?? nowMs),
    subject: distinguishedName(commonName, organizations),
    issuer: ca.certificate.subjectName,
    notBefore: new Date(nowMs - backdateMs(lifeMs)),
    notAfter: new Date(Math.min(nowMs + lifeMs, authorityEndsMs)),
    signingAlgorithm: ca.signingAlgorithm,
    publicKey,
    signingKey: ca.signingKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        usages.map((usage) =>
          usage === 'server' ? x509.ExtendedKeyUsage.serverAuth : x509.ExtendedKeyUsage.clientAuth,
        ),
      ),
      await authorityKeyIdentifier(ca),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(alternativeNames.length > 0 ? [new x509.SubjectAlternativeNameExtension(alternativeNames)] : []),
    ],
  });
  return pemOf(certificate) + ca.chainPem;
}

/**
 * Copies the CA's subject key identifier instead of recomputing it, because OpenSSL requires an exact match and
 * derivation methods differ (RFC 5280, 4.2.1.2; RFC 7093).
 */
export async function authorityKeyIdentifier({ certificate }: CertificateAuthority): Promise<x509.Extension> {
  const own = certificate.getExtension(x509.SubjectKeyIdentifierExtension);
  if (own) return new x509.AuthorityKeyIdentifierExtension(own.keyId);
  return x509.AuthorityKeyIdentifierExtension.create(certificate.publicKey);
}

/** Uses one attribute per RDN, so that parsers see each organization separately. */
function distinguishedName(commonName: string, organizations: readonly string[]): x509.JsonName {
  return [...organizations.map((organization) => ({ O: [organization] })), { CN: [commonName] }];
}

/** Returns a positive 127-bit serial number with 126 random bits, which is unique in practice (RFC 5280, 4.1.2.2). */
export function serialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes.toString('hex');
}

export function pemOf(certificate: x509.X509Certificate): string {
  return `${certificate.toString('pem').trim()}\n`;
}

async function exportKey(key: CryptoKey): Promise<string> {
  return `${x509.PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY').trim()}\n`;
}

/** @deprecated Use src/pki/life.ts. */
export { certificateDays } from './life.ts';

/** @deprecated The algorithm of generated keys. A CA's own is `CertificateAuthority.signingAlgorithm`. */
export const signingAlgorithm = algorithm;
