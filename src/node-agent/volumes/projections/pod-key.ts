/** A pod's private key with its stub PKCS #10 request (RFC 2986), which has an empty subject and no attributes. */
import { createHash, generateKeyPair, type KeyObject, sign } from 'node:crypto';
import { promisify } from 'node:util';
import { derTags } from '../../../api/meta/der.ts';
import { Semaphore } from '../../../lib/async/semaphore.ts';

export interface PodKey {
  /** The private key, as PKCS #8 in PEM. */
  readonly keyPem: string;
  /** The stub request, as base64-encoded DER. */
  readonly stub: string;
  /**
   * The name of its PodCertificateRequest. It is derived from the public key, so a repeated create adds no second
   * request.
   */
  readonly requestName: string;
}

interface KeyType {
  generate(done: (error: Error | null, publicKey: KeyObject, privateKey: KeyObject) => void): void;
  readonly digest: string | null;
  /** The content of the signature's AlgorithmIdentifier, in hexadecimal. */
  readonly algorithm: string;
}

const rsa = (modulusLength: number): KeyType => ({
  generate: (done) => generateKeyPair('rsa', { modulusLength }, done),
  digest: 'sha256',
  algorithm: '06092a864886f70d01010b0500',
});
const ecdsa = (namedCurve: string, digest: string, algorithm: string): KeyType => ({
  generate: (done) => generateKeyPair('ec', { namedCurve }, done),
  digest,
  algorithm,
});
const keyTypes = new Map<string, KeyType>([
  ['RSA3072', rsa(3072)],
  ['RSA4096', rsa(4096)],
  ['ECDSAP256', ecdsa('P-256', 'sha256', '06082a8648ce3d040302')],
  ['ECDSAP384', ecdsa('P-384', 'sha384', '06082a8648ce3d040303')],
  ['ECDSAP521', ecdsa('P-521', 'sha512', '06082a8648ce3d040304')],
  ['ED25519', { generate: (done) => generateKeyPair('ed25519', {}, done), digest: null, algorithm: '06032b6570' }],
]);

/**
 * RSA keys are generated one at a time, because each takes seconds on the small thread pool that also serves all of the
 * agent's file I/O.
 */
const MAX_PARALLEL_RSA_KEYS = 1;
const rsaTurns = new Semaphore(MAX_PARALLEL_RSA_KEYS);
const VERSION_AND_SUBJECT = Buffer.from('0201003000', 'hex');
const NO_ATTRIBUTES = Buffer.from('a000', 'hex');

/** Generates the key off the event loop. @throws Error for an unknown type, or when the signal aborts the wait */
export async function createPodKey(keyType: string, signal?: AbortSignal): Promise<PodKey> {
  const type = keyTypes.get(keyType);
  if (!type) throw new Error(`unknown keyType "${keyType}": use one of ${[...keyTypes.keys()].join(', ')}`);
  const isSlow = keyType.startsWith('RSA');
  const generate = () =>
    new Promise<[KeyObject, KeyObject]>((resolve, reject) =>
      type.generate((error, ...keys) => (error ? reject(error) : resolve(keys))),
    );
  const [publicKey, privateKey] = await (isSlow ? rsaTurns.run(generate, signal) : generate());
  const publicDer = publicKey.export({ type: 'spki', format: 'der' });
  const signed = element(derTags.sequence, VERSION_AND_SUBJECT, publicDer, NO_ATTRIBUTES);
  const algorithm = element(derTags.sequence, Buffer.from(type.algorithm, 'hex'));
  const signature = element(derTags.bitString, Buffer.of(0), await promisify(sign)(type.digest, signed, privateKey));
  return {
    keyPem: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    stub: element(derTags.sequence, signed, algorithm, signature).toString('base64'),
    requestName: `req-${createHash('sha256').update(publicDer).digest('hex').slice(0, 20)}`,
  };
}

/** A DER element of less than 64 KiB. */
function element(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const size = content.length;
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}
