/** Creates a pod's PodCertificateRequest and reads the signer's decision. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type {
  PodCertificateRequest,
  PodCertificateRequestStatus,
} from '../../../api/generated/types/certificates-v1.ts';
import type { Node, PodCertificateProjection, ServiceAccount } from '../../../api/generated/types/core-v1.ts';
import { pemBlocks } from '../../../api/meta/pem.ts';
import { podCertificateRequests } from '../../../api/meta/pod-projections.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import type { Credential } from './certificate-state.ts';
import type { PodKey } from './pod-key.ts';

export type Answer =
  | { readonly outcome: 'Issued'; readonly credential: Credential }
  | { readonly outcome: 'Denied' | 'Failed'; readonly message: string };

/**
 * Creates the PodCertificateRequest for the key unless it exists, and returns its status.
 * @throws Error
 */
export async function ensureRequest(
  api: NodeApi,
  { metadata, spec }: WantedPod,
  source: PodCertificateProjection,
  { requestName, stub }: PodKey,
): Promise<PodCertificateRequestStatus> {
  const { namespace, name, uid } = metadata;
  const { serviceAccountName = 'default', nodeName = '' } = spec;
  const [account, node] = await Promise.all([
    api.get<ServiceAccount>(resources.serviceAccounts, { namespace, name: serviceAccountName }),
    api.get<Node>(resources.nodes, { name: nodeName }),
  ]);
  const request: PodCertificateRequest = {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'PodCertificateRequest',
    metadata: { namespace, name: requestName, ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid }] },
    spec: {
      signerName: source.signerName,
      podName: name,
      podUID: uid,
      serviceAccountName,
      serviceAccountUID: account.metadata?.uid ?? '',
      nodeName,
      nodeUID: node.metadata?.uid ?? '',
      maxExpirationSeconds: source.maxExpirationSeconds,
      stubPKCS10Request: stub,
      unverifiedUserAnnotations: source.userAnnotations,
    },
  };
  const stored = await api.create(podCertificateRequests, request).catch((error: unknown) => {
    if (!isReason(error, 'AlreadyExists')) throw error;
    return api.get<PodCertificateRequest>(podCertificateRequests, { namespace, name: requestName });
  });
  return stored.status ?? {};
}

/** Returns undefined while the signer has not decided. Pure. */
export function answerOf(status: PodCertificateRequestStatus, { keyPem }: PodKey): Answer | undefined {
  const { type, reason = '', message = '' } = status.conditions?.[0] ?? {};
  if (type === 'Denied' || type === 'Failed') return { outcome: type, message: `${reason}: ${message}` };
  if (type !== 'Issued') return undefined;
  const chain = pemBlocks(status.certificateChain ?? '').map(({ der }) => new X509Certificate(der));
  // Checks the key, because another client may have created a request with this name.
  if (!chain[0]?.checkPrivateKey(createPrivateKey(keyPem)))
    return { outcome: 'Failed', message: "the certificate was not issued for the pod's key" };
  const credential = {
    keyPem,
    chainPem: chain.join(''),
    refreshAtMs: Date.parse(status.beginRefreshAt ?? ''),
    notAfterMs: chain[0].validToDate.getTime(),
  };
  return { outcome: 'Issued', credential };
}
