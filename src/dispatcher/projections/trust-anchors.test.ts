import { expect, test } from 'vitest';
import { parseTrustQuery, trustQueryName } from '../../api/meta/pod-projections.ts';
import { maxTrustAnchorBytes } from '../limits.ts';
import { trustAnchors } from './trust-anchors.ts';

const pem = (base64: string) => `-----BEGIN CERTIFICATE-----\n${base64}\n-----END CERTIFICATE-----\n`;
const bundle = (name: string, signerName: string, live: string, trustBundle: string) => ({
  metadata: { name, labels: { live } },
  spec: { signerName, trustBundle },
});
const all = [
  bundle('one', 'a.io/s', 'yes', `a comment\n${pem('CCCC')}${pem('AAAA')}`),
  bundle('two', 'a.io/s', 'no', pem('AA\nAA') + pem('BBBB')),
  bundle('other', 'b.io/s', 'yes', pem('DDDD')),
];

test.each([
  [{ name: 'other' }, 1, ['DDDD']],
  [{ name: 'none' }, 0, []],
  [{ signerName: 'a.io/s' }, 0, []],
  [{ signerName: 'a.io/s', labelSelector: {} }, 2, ['AAAA', 'BBBB', 'CCCC']],
  [{ signerName: 'a.io/s', labelSelector: { matchLabels: { live: 'yes' } } }, 1, ['AAAA', 'CCCC']],
])(
  'trustAnchors returns normalized, sorted and unique certificates for the query %j',
  (query, bundles, certificates) => {
    const name = trustQueryName(query);
    expect(name).not.toContain('/');
    expect(trustAnchors(parseTrustQuery(name), all)).toEqual({ bundles, pem: certificates.map(pem).join('') });
  },
);

test('trustAnchors reports a problem if the certificates exceed maxTrustAnchorBytes', () => {
  const huge = bundle('huge', '', '', pem('A'.repeat(maxTrustAnchorBytes)));
  expect(trustAnchors({ name: 'huge' }, [huge])).toMatchObject({
    pem: '',
    problem: expect.stringMatching(/more than/),
  });
});
