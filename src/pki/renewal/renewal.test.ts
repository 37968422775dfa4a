import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { pairFits, replacePair, settlePair } from '../../lib/tls/pair-files.ts';
import { fingerprintsOf, mergeAuthorities, updateAuthorities } from '../../lib/tls/trusted-authorities.ts';
import { type CertificateAuthority, createCa, issueCertificate, loadCa } from '../certificate-authority.ts';
import { crossSign } from '../cross-sign.ts';
import { agentCertificate } from '../identities.ts';
import { backdateMs, madeAtMs } from '../life.ts';
import { renewAtMs } from './due.ts';
import { requestLike } from './request-like.ts';

const folder = mkdtempSync(join(tmpdir(), 'tt-renewal-'));
afterAll(() => rmSync(folder, { recursive: true }));
const files = { certFile: join(folder, 'n.crt'), keyFile: join(folder, 'n.key') };
const node = agentCertificate('worker-1', ['10.0.0.1', 'fd00::1']);

let old: CertificateAuthority;
let next: CertificateAuthority;
beforeAll(async () => {
  old = await createCa('old');
  next = await createCa('next');
});

describe('a certificate and key pair', () => {
  test('is repaired after a crash between writing the key and writing the certificate', async () => {
    const [first, second] = [await issueCertificate(old, node), await issueCertificate(old, node)];
    expect(replacePair(files, first)).toBe(true);
    expect(statSync(files.keyFile).mode & 0o777).toBe(0o600);
    // Simulates a power loss after the key was written and before the certificate was.
    writeFileSync(`${files.keyFile}.next`, second.keyPem + second.certificatePem);
    writeFileSync(files.keyFile, second.keyPem);
    expect(pairFits(files)).toBe(false);
    settlePair(files);
    expect(pairFits(files)).toBe(true);
    expect(readFileSync(files.certFile, 'utf8')).toBe(second.certificatePem);
  });

  test('is written by one process at a time, and a stale lock is removed', async () => {
    const pair = await issueCertificate(old, node);
    const lock = `${files.keyFile}.lock`;
    writeFileSync(lock, '');
    expect(replacePair(files, pair)).toBe(false);
    utimesSync(lock, 1, 1);
    expect(replacePair(files, pair)).toBe(false);
    expect(replacePair(files, pair, () => true)).toBe(false);
    expect(replacePair(files, pair)).toBe(true);
  });
});

test('a renewed certificate keeps its subject, alternative names and usages', async () => {
  const certificate = new X509Certificate((await issueCertificate(old, node)).certificatePem);
  const again = new X509Certificate((await issueCertificate(old, requestLike(certificate))).certificatePem);
  for (const field of ['subject', 'subjectAltName', 'keyUsage'] as const)
    expect(again[field]).toEqual(certificate[field]);
});

test('a certificate is due for renewal after about two thirds of its lifetime, even if the lifetime is only minutes', async () => {
  for (const days of [365, 1 / 720]) {
    const certificate = new X509Certificate((await issueCertificate(old, { ...node, days })).certificatePem);
    const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
    const lifeMs = days * 86_400_000;
    const madeMs = madeAtMs(fromMs, toMs);
    expect(Math.abs(madeMs - (toMs - lifeMs))).toBeLessThanOrEqual(1_000);
    expect(madeMs - fromMs).toBeLessThanOrEqual(backdateMs(lifeMs) + 1_000);
    for (const spread of [0, 1]) {
      const share = (renewAtMs(certificate, spread) - madeMs) / lifeMs;
      expect(share).toBeGreaterThan(0.6);
      expect(share).toBeLessThan(0.8);
    }
  }
});

describe('trusted CAs', () => {
  test('are added and removed idempotently, by fingerprint', () => {
    const caFile = join(folder, 'ca.crt');
    writeFileSync(caFile, `# ours\n${old.certificatePem}`);
    const trustNext = { trust: next.certificatePem, drop: [] };
    expect(updateAuthorities(caFile, trustNext)).toBe(true);
    expect(updateAuthorities(caFile, trustNext)).toBe(false);
    // An update from a master that does not know the new CA yet must not remove that CA.
    expect(updateAuthorities(caFile, { trust: '', drop: [] })).toBe(false);
    const [oldName, nextName] = fingerprintsOf(readFileSync(caFile));
    expect(updateAuthorities(caFile, { ...trustNext, drop: [oldName!] })).toBe(true);
    expect(fingerprintsOf(readFileSync(caFile))).toEqual([nextName]);
    expect(updateAuthorities(caFile, { trust: '', drop: [nextName!] })).toBe(false);
  });

  test('issued certificates include the new CA cross-signed by the old one', async () => {
    const keyPem = next.keyPem + (await crossSign(old, next));
    const ca = await loadCa({
      certificatePem: mergeAuthorities(old.certificatePem, { trust: next.certificatePem, drop: [] }),
      keyPem,
    });
    const [, vouched] = (await issueCertificate(ca, node)).certificatePem.split(/(?=-----BEGIN)/);
    const certificate = new X509Certificate(vouched!);
    expect(certificate.subject).toBe('CN=next');
    expect(certificate.verify(new X509Certificate(old.certificatePem).publicKey)).toBe(true);
  });
});
