import { describe, expect, test } from 'vitest';
import type { KubernetesObject } from '../../types.ts';
import { certificates, pemOf } from '../testing/certificates.ts';
import { causes, context, create, findings, kind, update } from '../testing/harness.ts';

const name = 'PodCertificateRequest';
const { strategy } = kind(name);
const { requests, leaves, ca } = certificates;

function requestOf(spec: object = {}): KubernetesObject {
  return {
    metadata: { name: 'a', namespace: 'n' },
    spec: {
      signerName: 'example.com/mesh',
      podName: 'p',
      podUID: '1',
      serviceAccountName: 's',
      serviceAccountUID: '2',
      nodeName: 'n',
      nodeUID: '3',
      stubPKCS10Request: requests.ED25519,
      ...spec,
    },
  };
}

const condition = (type: string, status = 'True') => ({
  type,
  status,
  reason: 'Test',
  lastTransitionTime: '2026-01-02T00:00:00Z',
});
const issued = {
  conditions: [condition('Issued')],
  certificateChain: leaves.ED25519! + ca,
  notBefore: '2026-01-02T00:00:00Z',
  beginRefreshAt: '2026-01-02T12:00:00Z',
  notAfter: '2026-01-03T00:00:00Z',
};

function statusErrors(status: object, old = create(name, requestOf()), by = context): string[] {
  return strategy.validateStatusUpdate!({ ...old, status }, old, by).map((error) => `${error.field}: ${error.message}`);
}

function alteredStub(keyType: string, alter: (der: Buffer) => unknown): string {
  const der = Buffer.from(requests[keyType]!, 'base64');
  alter(der);
  return der.toString('base64');
}

describe.each(Object.keys(leaves))('a key of type %s', (keyType) => {
  const request = requestOf({ stubPKCS10Request: requests[keyType] });

  test('is accepted in a request, and the issued certificate must be for that key', () => {
    expect(causes(name, request)).toEqual([]);
    for (const [type, certificateChain] of Object.entries(leaves)) {
      expect(statusErrors({ ...issued, certificateChain }, create(name, request))).toEqual(
        type === keyType ? [] : [expect.stringContaining('not issued to the requested public key')],
      );
    }
  });

  test("is rejected if the request's signature is invalid", () => {
    const stubPKCS10Request = alteredStub(keyType, (der) => der.writeUInt8(der.at(-2)! ^ 1, der.length - 2));
    expect(findings(name, requestOf({ stubPKCS10Request }))).toEqual([expect.stringContaining('invalid signature')]);
  });
});

test('rejects a request whose signature algorithm does not match its key type', () => {
  // Replace ecdsa-with-SHA256 with Ed25519, padded to the same length with an OCTET STRING. The signature stays intact,
  // because the algorithm is outside the signed part.
  const stubPKCS10Request = alteredStub('ECDSAP256', (der) =>
    der.write('06032b65700403000000', der.lastIndexOf(Buffer.from('06082a8648ce3d040302', 'hex')), 'hex'),
  );
  expect(findings(name, requestOf({ stubPKCS10Request }))).toEqual([expect.stringContaining('invalid signature')]);
});

test('every truncation of a request is refused', () => {
  const der = Buffer.from(requests.ED25519!, 'base64');
  for (let length = 1; length < der.length; length++) {
    const stubPKCS10Request = der.toString('base64', 0, length);
    expect(findings(name, requestOf({ stubPKCS10Request }))).toEqual([expect.stringContaining('valid PKCS#10')]);
  }
});

test.each([
  ['modulus size 3072 or 4096', { stubPKCS10Request: requests.RSA2048 }],
  ['stubPKCS10Request: Required', { stubPKCS10Request: '' }],
  ['stubPKCS10Request: Too long', { stubPKCS10Request: 'A'.repeat(16_000) }],
  ['[3600, 7862400]', { maxExpirationSeconds: 3599 }],
  ['[3600, 86400]', { signerName: 'a.kubernetes.io/b', maxExpirationSeconds: 86_401 }],
  ['spec.nodeUID', { nodeUID: '' }],
  ['spec.podName', { podName: 'P' }],
  ['spec.unverifiedUserAnnotations', { unverifiedUserAnnotations: { plain: '' } }],
])('a request is refused with "%s"', (message, spec) => {
  expect(findings(name, requestOf(spec))).toEqual([expect.stringContaining(message)]);
});

test('a new request has an empty status and the default lifetime, and its spec is immutable', () => {
  const created = create(name, { ...requestOf(), status: issued });
  expect([created.status, created.spec]).toEqual([{}, expect.objectContaining({ maxExpirationSeconds: 86_400 })]);
  expect(update(name, requestOf(), (one) => Object.assign(one, requestOf({ podUID: '9' }))).fields).toEqual(['spec']);
});

test.each([
  ['at least one certificate', { certificateChain: '' }],
  ['entirely of CERTIFICATE', { certificateChain: leaves.ED25519 + pemOf('PRIVATE KEY', Buffer.of(1)) }],
  ['intermediate certificate', { certificateChain: leaves.ED25519 + pemOf('CERTIFICATE', Buffer.of(1)) }],
  ['>= 1 hour', { certificateChain: certificates.shortLeaf }],
  ['<= spec.maxExpirationSeconds', { certificateChain: certificates.longLeaf }],
  ['DNSName', { certificateChain: certificates.badNameLeaf }],
  ['NotBefore time', { notBefore: '2026-01-02T00:00:01Z' }],
  ['NotAfter time', { notAfter: '2026-01-03T00:00:01Z' }],
  ['beginRefreshAt: Required', { beginRefreshAt: undefined }],
  ['after status.notBefore', { beginRefreshAt: '2026-01-02T00:09:59Z' }],
  ['before status.notAfter', { beginRefreshAt: '2026-01-02T23:50:01Z' }],
  ['at most one condition', { conditions: [condition('Issued'), condition('Denied')] }],
  ['status: Unsupported', { conditions: [condition('Issued', 'False')] }],
  ['type: Unsupported', { conditions: [condition('Approved')] }],
  ['must be empty when denying', { conditions: [condition('Denied')] }],
  ['unless transitioning', { conditions: [] }],
])('a status is refused with "%s"', (message, change) => {
  expect(statusErrors({ ...issued, ...change })).toEqual([expect.stringContaining(message)]);
});

test('rejects a certificate whose notBefore is not within five minutes of the status update', () => {
  const late = { ...context, nowMs: context.nowMs + 5 * 60_000 };
  expect(statusErrors(issued, undefined, late)).toEqual([expect.stringContaining('within 5 minutes')]);
});

test('the status is immutable once the request is denied', () => {
  const denied = { conditions: [condition('Denied')] };
  expect(statusErrors(denied)).toEqual([]);
  const old = { ...create(name, requestOf()), status: denied };
  expect(statusErrors(denied, old)).toEqual([]);
  expect(statusErrors(issued, old)).toEqual([expect.stringContaining('immutable after')]);
});

test('a status update changes neither the spec nor the labels', () => {
  const old = create(name, requestOf());
  const next = { ...requestOf({ podUID: '9' }), metadata: { ...old.metadata, labels: { a: 'b' } }, status: issued };
  strategy.prepareForStatusUpdate!(next, old, context);
  expect(next).toEqual({ ...old, status: issued });
});
