/**
 * Rules for objects that belong to one node. A node's Lease, CSINode and ResourceSlices, and its signing requests to
 * the kubelet signers, must name that node.
 */
import type { CertificateSigningRequest } from '../../../api/generated/types/certificates-v1.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import { nodeLeaseNamespace } from '../../authorization/node-authorizer.ts';
import { identities } from '../../types.ts';
import { requestedSubject } from '../requested-subject.ts';
import { objectOf } from '../scope.ts';
import type { NodeRequest } from './rule.ts';

const kubeletSigners = new Set(['kubernetes.io/kubelet-serving', 'kubernetes.io/kube-apiserver-client-kubelet']);

export function admitLease({ request, node, refuse }: NodeRequest): void {
  if (request.namespace !== nodeLeaseNamespace) {
    refuse(`can only access leases in the "${nodeLeaseNamespace}" system namespace`);
  }
  if (request.name !== node) refuse('can only access node lease with the same name as the requesting node');
}

export function admitCsiNode({ request, node, refuse }: NodeRequest): void {
  if (request.name !== node) refuse('can only access CSINode with the same name as the requesting node');
}

export function admitSlice({ request, node, refuse }: NodeRequest): void {
  const nodeOf = (slice: KubernetesObject | undefined) => (slice?.spec as { nodeName?: string } | undefined)?.nodeName;
  if (request.operation === 'CREATE' && nodeOf(request.object) !== node) {
    refuse('can only create ResourceSlice with the same NodeName as the requesting node');
  }
  if (request.operation !== 'CREATE' && nodeOf(request.oldObject) !== node) {
    const verb = request.operation === 'DELETE' ? 'delete' : 'update';
    refuse(`can only ${verb} ResourceSlice with the same NodeName as the requesting node`);
  }
}

export async function admitSigningRequest({ request, node, refuse }: NodeRequest): Promise<void> {
  if (request.operation !== 'CREATE') return;
  if (!kubeletSigners.has(objectOf<CertificateSigningRequest>(request).spec?.signerName)) return;
  const own = identities.nodeUserPrefix + node;
  const { commonNames } = await requestedSubject(request);
  if (commonNames.length !== 1 || commonNames[0] !== own) refuse(`can only create a node CSR with CN=${own}`);
}
