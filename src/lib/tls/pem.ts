/** PEM files with one or several certificates. */
import { X509Certificate } from 'node:crypto';

const block = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/**
 * Returns each certificate as a separate PEM block ending in a newline, in order. Text between the blocks is dropped.
 */
export function splitCertificates(pem: string | Buffer): string[] {
  return (pem.toString().match(block) ?? []).map((one) => `${one}\n`);
}

/** @throws Error if there is no certificate, or one is invalid */
export function parseCertificates(pem: string | Buffer): X509Certificate[] {
  const certificates = splitCertificates(pem).map((one) => new X509Certificate(one));
  if (certificates.length === 0) throw new Error('no certificate was found (expected a PEM "BEGIN CERTIFICATE" block)');
  return certificates;
}
