/**
 * A node may request certificates only for its own pods, and only from signers that those pods name or that RBAC grants
 * to the node.
 */
import type { PodCertificateRequest } from '../../../api/generated/types/certificates-v1.ts';
import type { Pod } from '../../../api/generated/types/core-v1.ts';
import { isMirrorPod } from '../../../api/meta/pod-references.ts';
import { ApiError } from '../../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../../api/types.ts';
import { objectOf } from '../scope.ts';
import { findStored, type NodeRequest } from './rule.ts';

export async function admitPodCertificateRequest(nodeRequest: NodeRequest): Promise<void> {
  const { request, node, store, authorizer, refuse } = nodeRequest;
  const { operation, subresource, namespace, user, definition } = request;
  if (operation !== 'CREATE') refuse(`unexpected operation ${operation}`);
  if (subresource !== undefined) refuse(`unexpected subresource ${subresource}`);
  const { spec } = objectOf<Partial<PodCertificateRequest>>(request);
  if (spec?.nodeName !== node) {
    return refuse(
      `PodCertificateRequest.Spec.NodeName="${spec?.nodeName ?? ''}", which is not the requesting node "${node}"`,
    );
  }
  const { podName = '', serviceAccountName = '', signerName = '' } = spec;
  const podKey = `${namespace}/${podName}`;
  requireCurrent(store, resources.nodes, undefined, node, spec.nodeUID);
  const pod = requireCurrent<Pod>(store, resources.pods, namespace, podName, spec.podUID);
  if (pod.spec?.nodeName !== node) {
    refuse(`pod "${podKey}" is not running on node "${node}" named in the PodCertificateRequest`);
  }
  if (isMirrorPod(pod)) refuse(`pod "${podKey}" is a mirror pod`);
  const runsAs = pod.spec?.serviceAccountName ?? '';
  if (serviceAccountName !== runsAs) {
    refuse(
      `PodCertificateRequest for pod "${podKey}" contains serviceAccountName ("${serviceAccountName}") that differs from running pod ("${runsAs}")`,
    );
  }
  requireCurrent(store, resources.serviceAccounts, namespace, serviceAccountName, spec.serviceAccountUID);
  const sources = pod.spec?.volumes?.flatMap(({ projected }) => projected?.sources ?? []);
  if (sources?.some(({ podCertificate }) => podCertificate?.signerName === signerName)) return;
  // RBAC can grant further signers. The signer name is used as the resource, with colons for slashes because a slash
  // would denote a subresource.
  const { allowed } = await authorizer.authorize({
    user,
    verb: 'request-serviceaccounts-podcertificate-signer',
    resource: { group: definition.group, version: definition.version, resource: signerName.replaceAll('/', ':') },
    namespace,
    name: serviceAccountName,
    path: '',
  });
  if (!allowed) refuse(`pod "${podKey}" does not mount a podCertificate projected volume for signer "${signerName}"`);
}

/**
 * Returns the stored object.
 *
 * @throws ApiError InternalError, as in Kubernetes, if the object is missing or has another UID. It is not Forbidden,
 * because this replica may lag and the node should retry.
 */
function requireCurrent<T extends TypedObject>(
  store: NodeRequest['store'],
  resource: GroupVersionResource,
  namespace: string | undefined,
  name: string,
  uid: string | undefined,
): T {
  const object = findStored<T>(store, resource, namespace, name);
  if (object && object.metadata?.uid === uid) return object;
  const problem = object ? `has the UID "${object.metadata?.uid}", not "${uid ?? ''}"` : 'was not found';
  throw new ApiError('InternalError', `${resource.resource} "${name}" named in the PodCertificateRequest ${problem}`);
}
