/**
 * certificates.k8s.io/v1 PodCertificateRequest: a node's request to a signer for a pod's certificate. Admission checks
 * the `sign` permission for the signer.
 */
import type { PodCertificateRequest } from '../../generated/types/certificates-v1.ts';
import { column, nameColumn } from '../../table/column.ts';
import { formatLabels } from '../../table/format.ts';
import { immutable } from '../checks.ts';
import { defineKind, fieldAt, statusSubresource } from '../define.ts';
import { changeOnlyStatus, keepStatus, typedStrategy } from '../strategy.ts';
import { validateSpec } from './validate-spec.ts';
import { outcomeOf, validateStatus } from './validate-status.ts';

const kind = { group: 'certificates.k8s.io', version: 'v1', kind: 'PodCertificateRequest' } as const;
const defaultMaxExpirationSeconds = 24 * 3600;
const text = column<PodCertificateRequest>;

export const podCertificateRequestDefinition = defineKind({
  ...kind,
  resource: 'podcertificaterequests',
  namespaced: true,
  needsResourceVersion: true,
  subresources: [statusSubresource(kind)],
  fieldSelectors: Object.fromEntries(
    ['spec.signerName', 'spec.podName', 'spec.nodeName'].map((path) => [path, fieldAt(path)]),
  ),
  allColumns: [
    nameColumn,
    text('PodName', 'The pod that mounts the certificate.', ({ spec }) => spec?.podName ?? ''),
    text('ServiceAccountName', 'The service account of the pod.', ({ spec }) => spec?.serviceAccountName ?? ''),
    text('NodeName', 'The node of the pod.', ({ spec }) => spec?.nodeName ?? ''),
    text('SignerName', 'The requested signer.', ({ spec }) => spec?.signerName ?? ''),
    text(
      'State',
      'The state of the request: Pending, Issued, Denied or Failed.',
      (request) => outcomeOf(request) ?? 'Pending',
    ),
    text(
      'UnverifiedUserAnnotations',
      "Unverified annotations that the pod's author passes to the signer.",
      ({ spec }) => formatLabels(spec?.unverifiedUserAnnotations),
      { priority: 1 },
    ),
  ],
  strategy: typedStrategy<PodCertificateRequest>({
    setDefaults({ spec }) {
      if (spec) spec.maxExpirationSeconds ??= defaultMaxExpirationSeconds;
    },
    prepareForCreate(request) {
      request.status = {};
    },
    prepareForUpdate: keepStatus,
    prepareForStatusUpdate: changeOnlyStatus,
    validateCreate: validateSpec,
    validateUpdate: ({ spec }, old) => immutable('spec', spec, old.spec),
    validateStatusUpdate: validateStatus,
  }),
});
