import { createPrivateKey, createPublicKey } from 'node:crypto';
import { expect, test } from 'vitest';
import { hasValidSignature, parseStubRequest } from '../../../api/kinds/pod-certificate-request/stub-request.ts';
import { createPodKey } from './pod-key.ts';

test.each([
  ['RSA3072', 'rsa', { modulusLength: 3072 }],
  ['RSA4096', 'rsa', { modulusLength: 4096 }],
  ['ECDSAP256', 'ec', { namedCurve: 'prime256v1' }],
  ['ECDSAP384', 'ec', { namedCurve: 'secp384r1' }],
  ['ECDSAP521', 'ec', { namedCurve: 'secp521r1' }],
  ['ED25519', 'ed25519', {}],
])(
  'createPodKey creates a %s key with a request that the API accepts',
  { timeout: 120_000 },
  async (name, type, details) => {
    const { keyPem, stub } = await createPodKey(name);
    const request = parseStubRequest(Buffer.from(stub, 'base64'))!;
    expect(hasValidSignature(request)).toBe(true);
    expect(request.publicKey.equals(createPublicKey(createPrivateKey(keyPem)))).toBe(true);
    expect(request.publicKey.asymmetricKeyType).toBe(type);
    expect(request.publicKey.asymmetricKeyDetails).toMatchObject(details);
  },
);

test('createPodKey lists the supported key types when given an unknown one', async () => {
  await expect(createPodKey('RSA1024')).rejects.toThrow('unknown keyType "RSA1024": use one of RSA3072, ');
});
