import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { splitCertificates } from '../lib/tls/pem.ts';
import { createCa, issueCertificate, issueForKey, loadCa } from './certificate-authority.ts';
import { signCertificateRequest } from './certificate-request.ts';
import { agentCertificate } from './identities.ts';
import { createKey, hasKey, proveKey } from './new-key.ts';

const folder = mkdtempSync(join(tmpdir(), 'tt-own-ca-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = (name: string) => join(folder, name);
const openssl = (...args: string[]) => execFileSync('openssl', args, { stdio: 'pipe', cwd: folder }).toString();
const read = (name: string) => readFileSync(file(name), 'utf8');

const authority = ['-addext', 'basicConstraints=critical,CA:TRUE', '-addext', 'keyUsage=critical,keyCertSign'];
/**
 * An arbitrary key ID instead of the usual SHA-1 of the key. Real CAs deviate too: Go 1.25 and later use a truncated
 * SHA-256 (RFC 7093).
 */
const foreignKeyId = [
  '-addext',
  'subjectKeyIdentifier=00112233445566778899AABBCCDDEEFF00112233',
  '-addext',
  'authorityKeyIdentifier=keyid:always',
];

function makeRoot(name: string, ...key: string[]): void {
  const out = ['-keyout', `${name}.key`, '-out', `${name}.crt`, '-days', '30'];
  openssl(
    'req',
    '-x509',
    '-nodes',
    '-newkey',
    ...key,
    ...out,
    '-subj',
    `/O=Example/CN=${name}`,
    ...authority,
    ...foreignKeyId,
  );
}

/** Verifies with OpenSSL, which builds chains more strictly than Node.js's own functions. */
function verify(certificatePem: string, trusted: string): string {
  writeFileSync(file('leaf.pem'), certificatePem);
  return openssl('verify', '-CAfile', trusted, '-untrusted', 'leaf.pem', 'leaf.pem');
}

const node = agentCertificate('worker-1', ['10.0.0.1']);

describe.each([
  ['rsa', ['rsa:2048']],
  ['p256', ['ec', '-pkeyopt', 'ec_paramgen_curve:P-256']],
  ['p384', ['ec', '-pkeyopt', 'ec_paramgen_curve:P-384']],
])('a user-provided CA with an %s key', (name, key) => {
  test("issues certificates that OpenSSL accepts, using the CA's key identifier", async () => {
    makeRoot(name, ...key);
    const ca = await loadCa({ certificatePem: read(`${name}.crt`), keyPem: read(`${name}.key`) });
    const { certificatePem } = await issueCertificate(ca, node);
    expect(verify(certificatePem, `${name}.crt`)).toContain('leaf.pem: OK');
    expect(splitCertificates(certificatePem)).toHaveLength(1);
    openssl('req', '-new', '-nodes', '-newkey', 'rsa:2048', '-keyout', 'k', '-out', 'r', '-subj', '/CN=jane');
    const options = { usages: ['client auth'], durationMs: 3_600_000, nowMs: Date.now() };
    expect(verify(await signCertificateRequest(ca, read('r'), options), `${name}.crt`)).toContain('OK');
  });
});

test('an intermediate CA appends its chain, and reports a missing issuer', async () => {
  makeRoot('root', 'rsa:2048');
  openssl(
    'req',
    '-new',
    '-nodes',
    '-newkey',
    'rsa:2048',
    '-keyout',
    'middle.key',
    '-out',
    'middle.csr',
    '-subj',
    '/CN=middle',
  );
  writeFileSync(file('ext'), 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\nsubjectKeyIdentifier=hash\n');
  const signing = ['-CA', 'root.crt', '-CAkey', 'root.key', '-extfile', 'ext', '-days', '20'];
  openssl('x509', '-req', '-in', 'middle.csr', ...signing, '-out', 'middle.crt');
  const keyPem = read('middle.key');
  const ca = await loadCa({ certificatePem: read('middle.crt') + read('root.crt'), keyPem });
  const { certificatePem } = await issueCertificate(ca, node);
  expect(splitCertificates(certificatePem)).toHaveLength(2);
  // A client that trusts only the root can verify the certificate.
  expect(verify(certificatePem, 'root.crt')).toContain('OK');
  await expect(loadCa({ certificatePem: read('middle.crt'), keyPem })).rejects.toThrow(/CN=root.*is missing/s);
});

test('signs with the CA that matches the key when several are trusted', async () => {
  const [old, next] = [await createCa('old'), await createCa('next')];
  for (const certificatePem of [old.certificatePem + next.certificatePem, next.certificatePem + old.certificatePem]) {
    const issued = await issueCertificate(await loadCa({ certificatePem, keyPem: next.keyPem }), node);
    expect(new X509Certificate(issued.certificatePem).issuer).toBe('CN=next');
  }
  await expect(loadCa({ certificatePem: old.certificatePem, keyPem: next.keyPem })).rejects.toThrow(
    /matches the private key/,
  );
});

test('issues a certificate for a public key, and verifies proof of possession', async () => {
  const key = createKey();
  const ca = await createCa('ca');
  const certificate = new X509Certificate(await issueForKey(ca, node, key.publicKeyPem));
  expect(certificate.subject).toBe('O=system:nodes\nCN=system:node:worker-1');
  expect(certificate.publicKey.export({ type: 'spki', format: 'pem' })).toBe(key.publicKeyPem);
  const proof = proveKey(key, 'join worker-1');
  expect(hasKey(key.publicKeyPem, 'join worker-1', proof)).toBe(true);
  expect(hasKey(key.publicKeyPem, 'join worker-2', proof)).toBe(false);
  expect(hasKey(createKey().publicKeyPem, 'join worker-1', proof)).toBe(false);
  expect(hasKey('no key', 'join worker-1', proof)).toBe(false);
});

test('rejects a zero lifetime, and limits the backdating of a short-lived certificate', async () => {
  const ca = await createCa('ca');
  await expect(issueCertificate(ca, { ...node, days: 0 })).rejects.toThrow('at least a minute');
  await expect(issueCertificate(ca, { ...node, days: Number.NaN })).rejects.toThrow('at least a minute');
  const { validFrom, validTo } = new X509Certificate(
    (await issueCertificate(ca, { ...node, days: 1 / 288 })).certificatePem,
  );
  expect(Date.parse(validTo) - Date.parse(validFrom)).toBeLessThanOrEqual(5.5 * 60_000 + 1_000);
});
