/**
 * A node may create only mirror pods that reference no API objects. It may delete, evict and update the status of its
 * own pods only.
 */
import type { Node, Pod } from '../../../api/generated/types/core-v1.ts';
import { apiReferenceOf, mirrorAnnotation } from '../../../api/meta/pod-references.ts';
import { resources } from '../../../api/types.ts';
import { notFound } from '../../errors.ts';
import { changedLabels, findStored, type NodeRequest, same } from './rule.ts';

export function admitPod(nodeRequest: NodeRequest): void {
  const { request, node, store, refuse } = nodeRequest;
  const { operation, subresource } = request;
  const expect = (expected: string) => {
    if (operation !== expected) refuse(`unexpected operation "${operation}"`);
  };
  if (subresource === 'status') {
    expect('UPDATE');
    admitPodStatus(nodeRequest);
  } else if (subresource === 'eviction') {
    expect('CREATE');
    const pod = findStored<Pod>(store, resources.pods, request.namespace, request.name);
    if (!pod) throw notFound(resources.pods, request.name);
    if (pod.spec?.nodeName === node) return;
    refuse(`node ${node} can only evict pods with spec.nodeName set to itself`);
  } else if (subresource !== undefined) {
    refuse(`unexpected pod subresource "${subresource}", only 'status' and 'eviction' are allowed`);
  } else if (operation === 'CREATE') admitMirrorPod(nodeRequest);
  else if (operation === 'UPDATE') {
    refuse(`unexpected operation "${operation}", node "${node}" can only create and delete mirror pods`);
  } else if ((request.oldObject as Pod | undefined)?.spec?.nodeName !== node) {
    refuse(`node "${node}" can only delete pods with spec.nodeName set to itself`);
  }
}

/** A mirror pod represents a static pod of the node in the API. */
function admitMirrorPod({ request, node, store, refuse }: NodeRequest): void {
  const { metadata, spec } = request.object as Pod;
  if (metadata?.annotations?.[mirrorAnnotation] === undefined) {
    refuse(`pod does not have "${mirrorAnnotation}" annotation, node "${node}" can only create mirror pods`);
  }
  if (spec?.nodeName !== node) refuse(`node "${node}" can only create pods with spec.nodeName set to itself`);
  const [owner, second] = metadata?.ownerReferences ?? [];
  if (second) refuse(`node "${node}" can only create pods with a single owner reference set to itself`);
  if (owner?.apiVersion !== 'v1' || owner.kind !== 'Node' || owner.name !== node) {
    throw refuse(`node "${node}" can only create pods with an owner reference set to itself`);
  }
  if (!owner.controller) {
    refuse(`node "${node}" can only create pods with a controller owner reference set to itself`);
  }
  if (owner.blockOwnerDeletion) refuse(`node "${node}" must not set blockOwnerDeletion on an owner reference`);
  const own = findStored<Node>(store, resources.nodes, undefined, node);
  if (!own) throw notFound(resources.nodes, node);
  const uid = own.metadata?.uid ?? '';
  if (owner.uid !== uid) refuse(`node ${node} UID mismatch: expected ${owner.uid} got ${uid}`);
  const reference = apiReferenceOf(request.object as Pod);
  if (reference) refuse(`node "${node}" can not create pods that reference ${reference}`);
}

function admitPodStatus({ request, node, refuse }: NodeRequest): void {
  const [now, before] = [request.object as Pod, request.oldObject as Pod];
  if (before.spec?.nodeName !== node) {
    refuse(`node "${node}" can only update pod status for pods with spec.nodeName set to itself`);
  }
  if (changedLabels(now, before).length > 0) {
    refuse(`node "${node}" cannot update labels through pod status`);
  }
  if (!same(before.status?.resourceClaimStatuses ?? [], now.status?.resourceClaimStatuses ?? [])) {
    refuse(`node "${node}" cannot update resource claim statues`);
  }
  if (!same(before.status?.extendedResourceClaimStatus, now.status?.extendedResourceClaimStatus)) {
    refuse(`node "${node}" cannot update extended resource claim status`);
  }
}
