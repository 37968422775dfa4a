/**
 * A node obtains tokens only for its own pods. The audience must be one that the pod uses, that of the built-in
 * registry, or one that RBAC grants to the node.
 */
import type { TokenRequest } from '../../../api/generated/types/authentication-v1.ts';
import type { PersistentVolume, PersistentVolumeClaim, Pod, Volume } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver } from '../../../api/generated/types/storage-v1.ts';
import { registryGroup } from '../../../api/image-registry/types.ts';
import { claimNameOf } from '../../../api/meta/pod-claims.ts';
import { resources } from '../../../api/types.ts';
import { notFound } from '../../errors.ts';
import { findStored, type NodeRequest } from './rule.ts';

const volumes = { group: '', version: 'v1', resource: 'persistentvolumes' } as const;
const drivers = { group: 'storage.k8s.io', version: 'v1', resource: 'csidrivers' } as const;

export function admitToken(nodeRequest: NodeRequest): void | Promise<void> {
  const { request, node, store, refuse } = nodeRequest;
  if (request.operation !== 'CREATE' || request.subresource !== 'token') return;
  const { boundObjectRef: bound, audiences = [] } = (request.object as unknown as TokenRequest).spec ?? {};
  if (bound?.apiVersion !== 'v1' || bound.kind !== 'Pod' || !bound.name)
    return refuse('node requested token not bound to a pod');
  if (!bound.uid) refuse('node requested token with a pod binding without a uid');
  const pod = findStored<Pod>(store, resources.pods, request.namespace, bound.name);
  if (!pod) throw notFound(resources.pods, bound.name);
  if (bound.uid !== pod.metadata?.uid)
    refuse(
      `the UID in the bound object reference (${bound.uid}) does not match the UID in record. The object might have been deleted and then recreated`,
    );
  if (pod.spec?.nodeName !== node) refuse('node requested token bound to a pod scheduled on a different node');
  if (audiences.length > 1) refuse('node may only request 0 or 1 audiences');
  const [audience = ''] = audiences;
  // The built-in registry's audience is always allowed: any pod may pull from that registry, and no other service
  // accepts the audience.
  if (audience === registryGroup) return;
  if (pod.spec?.volumes?.some((volume) => usesAudience(store, pod, volume, audience))) return;
  return requireGrant(nodeRequest, audience);
}

function usesAudience(store: NodeRequest['store'], pod: Pod, volume: Volume, audience: string): boolean {
  const projected = volume.projected?.sources?.flatMap(({ serviceAccountToken }) => serviceAccountToken ?? []) ?? [];
  const name = volume.csi?.driver ?? driverOfClaim(store, pod, volume);
  const driver = name === undefined ? undefined : findStored<CSIDriver>(store, drivers, undefined, name);
  return [...projected, ...(driver?.spec.tokenRequests ?? [])].some((token) => (token.audience ?? '') === audience);
}

function driverOfClaim(store: NodeRequest['store'], { metadata }: Pod, volume: Volume): string | undefined {
  const name = claimNameOf(metadata?.name, volume);
  if (name === undefined) return undefined;
  const claim = findStored<PersistentVolumeClaim>(store, resources.persistentVolumeClaims, metadata?.namespace, name);
  const volumeName = claim?.spec?.volumeName;
  return volumeName
    ? findStored<PersistentVolume>(store, volumes, undefined, volumeName)?.spec?.csi?.driver
    : undefined;
}

/**
 * RBAC can grant further audiences, which credential providers need. A rule lists the audience under `resources` and
 * the service account under `resourceNames`.
 */
async function requireGrant({ request, authorizer, refuse }: NodeRequest, audience: string): Promise<void> {
  const { user, namespace, name } = request;
  const verb = 'request-serviceaccounts-token-audience';
  const resource = { group: '', version: 'v1', resource: audience };
  if ((await authorizer.authorize({ user, verb, resource, namespace, name, path: '' })).allowed) return;
  refuse(`${user.name} is not authorized to request tokens for audience "${audience}"`);
}
