/**
 * certificates.k8s.io/v1 ClusterTrustBundle: CA certificates that pods mount. If the bundle names a signer, admission
 * checks that the writer has the `attest` permission for it.
 */
import type { ClusterTrustBundle } from '../../generated/types/certificates-v1.ts';
import { column, nameColumn } from '../../table/column.ts';
import { none } from '../../table/format.ts';
import { immutable } from '../checks.ts';
import { defineKind, fieldAt } from '../define.ts';
import { typedStrategy } from '../strategy.ts';
import { bundleNameProblem, validateAnchors, validateSigner } from './validate.ts';

export const clusterTrustBundleDefinition = defineKind({
  group: 'certificates.k8s.io',
  version: 'v1',
  kind: 'ClusterTrustBundle',
  resource: 'clustertrustbundles',
  namespaced: false,
  needsResourceVersion: true,
  fieldSelectors: { 'spec.signerName': fieldAt('spec.signerName') },
  allColumns: [
    nameColumn,
    column<ClusterTrustBundle>(
      'SignerName',
      'The signer that the bundle belongs to.',
      ({ spec }) => spec?.signerName || none,
    ),
  ],
  strategy: typedStrategy<ClusterTrustBundle>({
    validateName: bundleNameProblem,
    validateCreate: (bundle) => [...validateSigner(bundle), ...validateAnchors(bundle)],
    validateUpdate: (bundle, old) => [
      ...(bundle.spec?.trustBundle === old.spec?.trustBundle ? [] : validateAnchors(bundle)),
      ...immutable('spec.signerName', bundle.spec?.signerName ?? '', old.spec?.signerName ?? ''),
    ],
  }),
});
