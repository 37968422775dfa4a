/** Validation of ClusterTrustBundles. A signer's bundles are named `DOMAIN:PATH:NAME`. */
import type { FieldError } from '../../definition.ts';
import type { ClusterTrustBundle } from '../../generated/types/certificates-v1.ts';
import { derElements } from '../../meta/der.ts';
import { fieldInvalid, fieldTooLong } from '../../meta/field-error.ts';
import { dns1123Subdomain } from '../../meta/names.ts';
import { type PemBlock, parseCertificate, pemBlocks } from '../../meta/pem.ts';
import { signerNameProblems } from '../certificate-signing-request/signer-name.ts';

const maxBundleBytes = 1024 * 1024;

/** Checks the part of a bundle's name after the signer's prefix. `validateSigner` checks the prefix. */
export function bundleNameProblem(name: string): string | undefined {
  return dns1123Subdomain(name.slice(name.lastIndexOf(':') + 1));
}

export function validateSigner({ metadata, spec }: ClusterTrustBundle): FieldError[] {
  const name = metadata?.name ?? '';
  const signerName = spec?.signerName ?? '';
  const prefix = signerName === '' ? '' : `${signerName.replaceAll('/', ':')}:`;
  const errors = signerName === '' ? [] : signerNameProblems('spec.signerName', signerName);
  if (name.slice(0, name.lastIndexOf(':') + 1) === prefix) return errors;
  const detail =
    signerName === ''
      ? 'ClusterTrustBundle without signer name must not have ":" in its name'
      : `ClusterTrustBundle for signerName ${signerName} must be named with prefix ${prefix}`;
  return [fieldInvalid('metadata.name', name, detail), ...errors];
}

export function validateAnchors({ spec }: ClusterTrustBundle): FieldError[] {
  const field = 'spec.trustBundle';
  const text = spec?.trustBundle ?? '';
  if (Buffer.byteLength(text) > maxBundleBytes) return [fieldTooLong(field, maxBundleBytes)];
  return anchorProblems(pemBlocks(text)).map((problem) => fieldInvalid(field, '<value omitted>', problem));
}

function anchorProblems(blocks: readonly PemBlock[]): string[] {
  if (blocks.length === 0) return ['at least one trust anchor must be provided'];
  const problems = blocks.flatMap((block, index) => {
    const problem = anchorProblem(block);
    return problem ? [`entry ${index} ${problem}`] : [];
  });
  if (problems.length > 0) return problems;
  const positions = Map.groupBy(blocks.keys(), (index) => blocks[index]!.der.toString('base64'));
  return [...positions.values()]
    .filter((indices) => indices.length > 1)
    .map((indices) => `duplicate trust anchor (indices [${indices.join(' ')}])`);
}

function anchorProblem({ type, hasHeaders, der }: PemBlock): string | undefined {
  if (type !== 'CERTIFICATE') return `has bad block type: ${type}`;
  if (hasHeaders) return 'has PEM block headers';
  const certificate = parseCertificate(der);
  if (!certificate) return 'does not parse as X.509';
  return hasCaBit(certificate.raw) ? undefined : 'does not have the CA bit set';
}

const extensionsTag = 0xa3;
const booleanTag = 0x01;
const basicConstraintsId = '551d13';

/**
 * Reads the CA flag of the basic constraints directly, because `X509Certificate.ca` also requires the certificate
 * signing key usage, which Kubernetes does not.
 */
function hasCaBit(certificate: Buffer): boolean {
  const inside = (element: { content: Buffer } | undefined) => (element && derElements(element.content)) ?? [];
  const [signed] = inside(derElements(certificate)?.[0]);
  const [extensions] = inside(inside(signed).find(({ tag }) => tag === extensionsTag));
  const constraints = inside(extensions)
    .map(inside)
    .find(([id]) => id?.content.toString('hex') === basicConstraintsId);
  const [isCa] = inside(inside(constraints?.at(-1))[0]);
  return isCa?.tag === booleanTag && isCa.content[0] !== 0;
}
