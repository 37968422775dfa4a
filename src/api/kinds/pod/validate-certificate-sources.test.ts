import { expect, test } from 'vitest';
import { findings } from '../testing/harness.ts';

const at = 'spec.volumes[0].projected';
const certificate = { signerName: 'example.com/mesh', keyType: 'ED25519', credentialBundlePath: 'tls.pem' };

function errors(...sources: object[]): string[] {
  const spec = { containers: [{ name: 'a', image: 'b' }], volumes: [{ name: 'v', projected: { sources } }] };
  return findings('Pod', { spec });
}

test('a podCertificate and clusterTrustBundles chosen by name and by signer may share a volume', () => {
  expect(
    errors(
      { podCertificate: { ...certificate, maxExpirationSeconds: 3600, userAnnotations: { 'example.com/a': 'b' } } },
      { clusterTrustBundle: { name: 'example.com:mesh:roots', path: 'a.pem' } },
      { clusterTrustBundle: { signerName: 'example.com/mesh', labelSelector: {}, path: 'b.pem' } },
    ),
  ).toEqual([]);
});

test.each([
  [{ maxExpirationSeconds: 3599 }, 'if provided, maxExpirationSeconds must be >= 3600'],
  [{ maxExpirationSeconds: 7_862_401 }, 'if provided, maxExpirationSeconds must be <= 7862400'],
  [{ signerName: 'kubernetes.io/a', maxExpirationSeconds: 86_401 }, 'must be <= 86400'],
  [{ signerName: 'mesh' }, 'signerName: Invalid value'],
  [{ keyType: 'RSA2048' }, 'keyType: Unsupported value'],
  [{ userAnnotations: { plain: 'a' } }, 'userAnnotations: Invalid value'],
  [{ credentialBundlePath: '' }, 'specify at least one of'],
  [{ keyPath: '../key' }, "must not contain '..'"],
  [{ keyPath: '..data' }, "must not start with '..'"],
  [{ keyPath: 'tls.pem' }, `${at}: Invalid value: "tls.pem": conflicting duplicate paths`],
])('a podCertificate with %j is refused', (change, message) => {
  expect(errors({ podCertificate: { ...certificate, ...change } })).toEqual([expect.stringContaining(message)]);
});

test.each([
  [{}, 'either name or signerName must be specified'],
  [{ name: 'a', signerName: 'a.b/c' }, 'only one of name and signerName'],
  [{ name: 'a.b:c:UPPER' }, 'not a valid clustertrustbundlename'],
  [{ name: 'a', labelSelector: {} }, 'labelSelector must be unset'],
  [{ signerName: 'a.b/c', labelSelector: { matchExpressions: [{ key: 'a', operator: 'In' }] } }, 'labelSelector'],
  [{ name: 'a', path: '' }, 'path: Required value'],
  [{ name: 'a', path: '/ca.pem' }, 'must be a relative path'],
])('a clusterTrustBundle with %j is refused', (change, message) => {
  expect(errors({ clusterTrustBundle: { path: 'ca.pem', ...change } })).toEqual([expect.stringContaining(message)]);
});

test('a clusterTrustBundle may not have the same path as a ConfigMap item in its volume', () => {
  const configMap = { name: 'c', items: [{ key: 'k', path: 'ca.pem' }] };
  expect(errors({ clusterTrustBundle: { name: 'a', path: 'ca.pem' } }, { configMap })).toEqual([
    expect.stringContaining('conflicting duplicate paths'),
  ]);
});
