/** Prepares the next CA of a rotation, which is either generated here or supplied by an administrator. */
import { X509Certificate } from 'node:crypto';
import { ApiError } from '../../api/status.ts';
import { writeDurably } from '../../lib/tls/pair-files.ts';
import { parseCertificates, splitCertificates } from '../../lib/tls/pem.ts';
import { fingerprintsOf } from '../../lib/tls/trusted-authorities.ts';
import type { Authority, Succession } from './authority-change.ts';
import type { SigningAuthority } from './signing-authority.ts';

export interface OwnAuthority {
  /** The CA certificate and its chain up to the root, in PEM format. */
  readonly certificate: string;
  readonly key: string;
}

/**
 * Returns the file that holds the key of the CA with the fingerprint `authority` during a rotation. This master serves
 * the key to other masters from this file.
 */
export function nextKeyFile({ files }: SigningAuthority, authority: string): string {
  // Each CA has its own file: masters on one host share the directory, and one may still be cleaning up after the last
  // rotation when the next has begun.
  return `${files.keyFile}.next-${authority.replaceAll(':', '').slice(0, 16).toLowerCase()}`;
}

/**
 * Writes the next CA's key, without announcing the CA yet. `name` is the name for a generated CA.
 * @throws ApiError if the supplied CA cannot be used
 */
export async function prepareNext(signing: SigningAuthority, name: string, own?: OwnAuthority): Promise<Succession> {
  const old = await signing.load();
  const [{ createCa, loadCa }, { crossSign }] = await Promise.all([
    import('../../pki/certificate-authority.ts'),
    import('../../pki/cross-sign.ts'),
  ]);
  const next =
    own === undefined
      ? await createCa(name)
      : await loadCa({ certificatePem: own.certificate, keyPem: own.key }).catch((cause: Error) => {
          throw new ApiError('BadRequest', `the new CA cannot be used: ${cause.message}`, undefined, { cause });
        });
  const signer = new X509Certificate(Buffer.from(next.certificate.rawData));
  const before = await presentAuthority(signing);
  if (signer.fingerprint256 === before.signer)
    throw new ApiError('BadRequest', "the given CA is already the cluster's signing CA");
  const wanted = describe(withChain(next.certificatePem, signer));
  writeDurably(nextKeyFile(signing, wanted.signer), `${next.keyPem.trimEnd()}\n${await crossSign(old, next)}`, 0o600);
  return { ...wanted, previous: before.fingerprints.filter((one) => !wanted.fingerprints.includes(one)) };
}

export async function presentAuthority(signing: SigningAuthority): Promise<Authority> {
  return describe(withChain((await signing.load()).certificatePem, signing.certificate));
}

/** Returns the PEM of the signing CA and its chain toward the root, as far as `pem` contains it. */
function withChain(pem: string, signer: X509Certificate): string {
  const known = parseCertificates(pem);
  const way = [signer];
  for (let current: X509Certificate | undefined = signer; current && !current.verify(current.publicKey); ) {
    const child: X509Certificate = current;
    current = known.find((one) => child.checkIssued(one) && child.verify(one.publicKey) && !way.includes(one));
    if (current) way.push(current);
  }
  return way.map((one) => one.toString()).join('');
}

function describe(next: string): Authority {
  const fingerprints = fingerprintsOf(next);
  return { next: splitCertificates(next).join(''), signer: fingerprints[0]!, fingerprints };
}
