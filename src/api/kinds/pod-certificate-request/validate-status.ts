/**
 * Validation of a PodCertificateRequest's status. A signer resolves a request once, as Issued, Denied or Failed, and
 * the status is immutable afterwards.
 */
import type { X509Certificate } from 'node:crypto';
import type { FieldError, StrategyContext } from '../../definition.ts';
import type { PodCertificateRequest as Request } from '../../generated/types/certificates-v1.ts';
import { isConditionTrue, validateConditions } from '../../meta/conditions.ts';
import { fieldInvalid, fieldRequired, fieldTooLong, fieldWrong } from '../../meta/field-error.ts';
import { parseCertificate, pemBlocks } from '../../meta/pem.ts';
import { each, oneOf } from '../checks.ts';
import { sameJson } from '../strategy.ts';
import { parseStubRequest } from './stub-request.ts';
import { minLifetimeSeconds } from './validate-spec.ts';

const outcomes = ['Issued', 'Denied', 'Failed'] as const;
const chainField = 'status.certificateChain';
const maxChainBytes = 100 * 1024;
const maxClockSkewMs = 5 * 60_000;
const refreshMarginMs = 10 * 60_000;

/** Returns the request's outcome, or undefined while it is pending. */
export function outcomeOf({ status }: Request): (typeof outcomes)[number] | undefined {
  return outcomes.find((type) => isConditionTrue(status?.conditions, type));
}

export function validateStatus(request: Request, old: Request, context?: StrategyContext): FieldError[] {
  const { conditions, ...issued } = request.status ?? {};
  const errors = [
    ...each('status.conditions', conditions, ({ type, status }, field, index) => [
      ...oneOf(`${field}.type`, type ?? '', outcomes, 'listed'),
      ...oneOf(`${field}.status`, status, ['True']),
      ...(index === 0
        ? []
        : [
            fieldInvalid(
              `${field}.type`,
              type,
              'There may be at most one condition with type "Issued", "Denied", or "Failed"',
            ),
          ]),
    ]),
    ...validateConditions(conditions, 'status.conditions'),
  ];
  if (errors.length > 0 || sameJson(request.status ?? {}, old.status ?? {})) return errors;
  const refuse = (detail: string) => [fieldWrong('status', detail)];
  if (outcomeOf(old)) return refuse('immutable after PodCertificateRequest is issued, denied, or failed');
  const outcome = outcomeOf(request);
  if (outcome === 'Issued') return validateIssued(request, context?.nowMs);
  if (!outcome) return refuse('status is immutable unless transitioning to "Issued", "Denied", or "Failed"');
  if (!Object.values(issued).some(Boolean)) return [];
  return refuse('non-condition status fields must be empty when denying or failing the PodCertificateRequest');
}

function validateIssued(request: Request, nowMs: number | undefined): FieldError[] {
  const chain = request.status?.certificateChain ?? '';
  if (Buffer.byteLength(chain) > maxChainBytes) return [fieldTooLong(chainField, maxChainBytes)];
  const refuse = (detail: string) => [fieldWrong(chainField, detail)];
  const blocks = pemBlocks(chain);
  if (blocks.length === 0) return refuse('issued certificate chain must contain at least one certificate');
  if (blocks.some(({ type }) => type !== 'CERTIFICATE')) {
    return refuse('issued certificate chain must consist entirely of CERTIFICATE PEM blocks');
  }
  const [leaf, ...intermediates] = blocks.map(({ der }) => parseCertificate(der));
  if (!leaf) return refuse('leaf certificate does not parse as valid X.509');
  if (intermediates.includes(undefined)) return refuse('intermediate certificate does not parse as valid X.509');
  const problem = leafProblem(leaf, request);
  return problem ? refuse(problem) : validateTimes(leaf, request, nowMs);
}

function leafProblem(leaf: X509Certificate, { spec }: Request): string | undefined {
  const names = (leaf.subjectAltName ?? '').split(', ').filter((name) => name.startsWith('DNS:'));
  if (names.some((name) => name.slice('DNS:'.length).split('.').includes(''))) {
    return "leaf certificate's DNSName should not be empty, contain '..', or start or end with '.'";
  }
  if (!isIssuedTo(leaf, spec.stubPKCS10Request)) return 'leaf certificate was not issued to the requested public key';
  const seconds = (leaf.validToDate.getTime() - leaf.validFromDate.getTime()) / 1000;
  if (seconds < minLifetimeSeconds) return 'leaf certificate lifetime must be >= 1 hour';
  if (seconds <= spec.maxExpirationSeconds!) return undefined;
  return `leaf certificate lifetime must be <= spec.maxExpirationSeconds (${spec.maxExpirationSeconds})`;
}

function isIssuedTo(leaf: X509Certificate, stub: string): boolean {
  try {
    return parseStubRequest(Buffer.from(stub, 'base64'))?.publicKey.equals(leaf.publicKey) ?? false;
  } catch {
    // The certificate's key is of an unknown type.
    return false;
  }
}

function validateTimes(leaf: X509Certificate, { status = {} }: Request, nowMs: number | undefined): FieldError[] {
  const fields = ['notBefore', 'notAfter', 'beginRefreshAt'] as const;
  const missing = fields.filter((name) => !status[name]);
  if (missing.length > 0) {
    return missing.map((name) =>
      fieldRequired(`status.${name}`, 'must be present and consistent with the issued certificate'),
    );
  }
  const [fromMs, toMs, refreshMs] = fields.map((name) => Date.parse(status[name]!)) as [number, number, number];
  const rules = [
    ['notBefore', fromMs === leaf.validFromDate.getTime(), 'set to the NotBefore time encoded in the leaf certificate'],
    [
      'notBefore',
      Math.abs(fromMs - (nowMs ?? fromMs)) < maxClockSkewMs,
      "set to within 5 minutes of kube-apiserver's current time",
    ],
    ['notAfter', toMs === leaf.validToDate.getTime(), 'set to the NotAfter time encoded in the leaf certificate'],
    ['beginRefreshAt', refreshMs >= fromMs + refreshMarginMs, 'at least 10 minutes after status.notBefore'],
    ['beginRefreshAt', refreshMs <= toMs - refreshMarginMs, 'at least 10 minutes before status.notAfter'],
  ] as const;
  return rules
    .filter(([, holds]) => !holds)
    .map(([name, , rule]) => fieldInvalid(`status.${name}`, status[name], `must be ${rule}`));
}
