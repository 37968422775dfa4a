/** Validation of the projected volume sources `podCertificate` and `clusterTrustBundle`. */
import type { FieldError } from '../../definition.ts';
import type {
  ClusterTrustBundleProjection,
  PodCertificateProjection,
  VolumeProjection,
} from '../../generated/types/core-v1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { validateLabelSelector } from '../../meta/label-selector.ts';
import { signerNameProblems } from '../certificate-signing-request/signer-name.ts';
import { each, oneOf, required } from '../checks.ts';
import { bundleNameProblem } from '../cluster-trust-bundle/validate.ts';
import {
  maxLifetimeSeconds,
  minLifetimeSeconds,
  validateUserAnnotations,
} from '../pod-certificate-request/validate-spec.ts';
import { localPath } from './validate-containers.ts';

const keyTypes = ['RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519'];
const certificatePathFields = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const;

/** `field` is the path of the projected volume source. */
export function validateCertificateSources(sources: readonly VolumeProjection[], field: string): FieldError[] {
  return [
    ...each(`${field}.sources`, sources, ({ podCertificate, clusterTrustBundle }, here) => [
      ...(clusterTrustBundle ? validateBundle(clusterTrustBundle, `${here}.clusterTrustBundle`) : []),
      ...(podCertificate ? validateCertificate(podCertificate, `${here}.podCertificate`) : []),
    ]),
    ...validateDistinctPaths(sources, field),
  ];
}

export function certificatePaths(certificate: PodCertificateProjection | undefined): string[] {
  return certificatePathFields.flatMap((name) => certificate?.[name] || []);
}

function validateCertificate(certificate: PodCertificateProjection, field: string): FieldError[] {
  const { signerName = '', keyType = '', maxExpirationSeconds: seconds } = certificate;
  const errors = [
    ...signerNameProblems(`${field}.signerName`, signerName),
    ...validateUserAnnotations(`${field}.userAnnotations`, certificate.userAnnotations),
    ...oneOf(`${field}.keyType`, keyType, keyTypes, 'listed'),
    ...certificatePathFields.flatMap((name) => validateFilePath(`${field}.${name}`, certificate[name])),
  ];
  const max = maxLifetimeSeconds(signerName);
  if (seconds !== undefined && (seconds < minLifetimeSeconds || seconds > max)) {
    const bound = seconds > max ? `<= ${max}` : `>= ${minLifetimeSeconds}`;
    const detail = `if provided, maxExpirationSeconds must be ${bound}`;
    errors.push(fieldInvalid(`${field}.maxExpirationSeconds`, seconds, detail));
  }
  if (certificatePaths(certificate).length === 0) {
    errors.push(
      fieldRequired(field, 'specify at least one of credentialBundlePath, keyPath, and certificateChainPath'),
    );
  }
  return errors;
}

function validateBundle(bundle: ClusterTrustBundleProjection, field: string): FieldError[] {
  return [
    ...validateBundleChoice(bundle, field),
    ...required(`${field}.path`, bundle.path),
    ...validateFilePath(`${field}.path`, bundle.path),
  ];
}

function validateBundleChoice(bundle: ClusterTrustBundleProjection, field: string): FieldError[] {
  const { name, signerName, labelSelector } = bundle;
  const selectorField = `${field}.labelSelector`;
  if (signerName !== undefined) {
    if (name !== undefined) return [fieldInvalid(field, bundle, 'only one of name and signerName may be used')];
    return [
      ...signerNameProblems(`${field}.signerName`, signerName),
      ...validateLabelSelector(labelSelector, selectorField),
    ];
  }
  if (name === undefined) return [fieldRequired(field, 'either name or signerName must be specified')];
  if (name === '') return [fieldRequired(`${field}.name`, 'must be a valid object name')];
  const problem = bundleNameProblem(name);
  const errors = problem ? [fieldInvalid(`${field}.name`, name, `not a valid clustertrustbundlename: ${problem}`)] : [];
  if (!labelSelector) return errors;
  return [...errors, fieldInvalid(selectorField, labelSelector, 'labelSelector must be unset if name is specified')];
}

/**
 * Rejects a path that is absolute, has a `..` segment, or starts with two dots, a prefix reserved for the agent's own
 * entries in the volume. An absent path passes.
 */
function validateFilePath(field: string, path: string | undefined): FieldError[] {
  const errors = localPath(field, path);
  if (errors.length > 0 || !path?.startsWith('..')) return errors;
  return [fieldInvalid(field, path, "must not start with '..'")];
}

/**
 * Rejects a podCertificate or clusterTrustBundle path that is used twice, or that a Secret, ConfigMap or downward API
 * source of the volume also uses. All other overlaps only cause a warning.
 */
function validateDistinctPaths(sources: readonly VolumeProjection[], field: string): FieldError[] {
  const own = sources.flatMap(({ podCertificate, clusterTrustBundle }) => [
    ...certificatePaths(podCertificate),
    ...(clusterTrustBundle?.path ? [clusterTrustBundle.path] : []),
  ]);
  if (own.length === 0) return [];
  const files = sources.flatMap(({ secret, configMap, downwardAPI }) =>
    [secret, configMap, downwardAPI].flatMap((source) => source?.items?.map(({ path }) => path) ?? []),
  );
  const taken = new Set(files);
  return own.flatMap((path) => {
    if (taken.has(path)) return [fieldInvalid(field, path, 'conflicting duplicate paths')];
    taken.add(path);
    return [];
  });
}
