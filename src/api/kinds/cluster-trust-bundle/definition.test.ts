import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { certificates, pemOf } from '../testing/certificates.ts';
import { causes, findings, update } from '../testing/harness.ts';

const kind = 'ClusterTrustBundle';
const { ca, caWithoutSigningUsage, notCa, leaves } = certificates;
const caBytes = new X509Certificate(ca).raw;
const bundleOf = (trustBundle: string, name = 'roots', signerName?: string) => ({
  metadata: { name },
  spec: { trustBundle, ...(signerName && { signerName }) },
});

test('a trust anchor needs the CA bit but no signing key usage, and text between anchors is allowed', () => {
  expect(causes(kind, bundleOf(`# one\n${ca}\ntwo\n${caWithoutSigningUsage}`))).toEqual([]);
});

test.each([
  ['at least one trust anchor', 'no PEM'],
  ['entry 1 does not have the CA bit', ca + notCa],
  ['entry 0 does not have the CA bit', leaves.ED25519!],
  ['duplicate trust anchor (indices [0 2])', ca + caWithoutSigningUsage + ca],
  ['bad block type: PRIVATE KEY', pemOf('PRIVATE KEY', caBytes)],
  ['has PEM block headers', ca.replace('\n', '\nName: value\n\n')],
  ['does not parse as X.509', pemOf('CERTIFICATE', caBytes.subarray(1))],
  ['does not parse as X.509', pemOf('CERTIFICATE', Buffer.concat([caBytes, Buffer.of(5, 0)]))],
  ['Too long', ca + ' '.repeat(1024 * 1024)],
])('a bundle is refused with "%s"', (message, text) => {
  expect(findings(kind, bundleOf(text))).toEqual([expect.stringContaining(message)]);
});

test.each<[string, string | undefined, string[]]>([
  ['example.com:mesh:roots', 'example.com/mesh', []],
  ['roots', 'example.com/mesh', ['metadata.name Invalid']],
  ['example.com:other:roots', 'example.com/mesh', ['metadata.name Invalid']],
  ['example.com:mesh:a:b', 'example.com/mesh', ['metadata.name Invalid']],
  ['example.com:mesh:Roots', 'example.com/mesh', ['metadata.name Invalid']],
  ['example.com:mesh:roots', undefined, ['metadata.name Invalid']],
  ['mesh:roots', 'mesh', ['spec.signerName Invalid']],
  [`a.b:${'c'.repeat(64)}:roots`, `a.b/${'c'.repeat(64)}`, []],
])('a bundle named %s with the signer %s has the validation errors %j', (name, signerName, expected) => {
  expect(causes(kind, bundleOf(ca, name, signerName))).toEqual(expected);
});

test('an update may replace the anchors with valid ones, and may not add a signer', () => {
  const change = (spec: object) => update(kind, bundleOf(ca), (bundle) => Object.assign(bundle, { spec })).fields;
  expect(change({ trustBundle: caWithoutSigningUsage })).toEqual([]);
  expect(change({ trustBundle: notCa })).toEqual(['spec.trustBundle']);
  expect(change({ trustBundle: ca, signerName: 'a.b/c' })).toEqual(['spec.signerName']);
});
