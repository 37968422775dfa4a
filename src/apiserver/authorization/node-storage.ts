/**
 * Determines which storage and device objects are related to a node: those that its pods claim, and those attached to
 * it.
 */

import type { PersistentVolume, Pod } from '../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../api/generated/types/storage-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { isMirrorPod } from '../../api/meta/pod-references.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { Store } from '../../store/types.ts';
import { collectionRange, objectKey } from '../keys.ts';
import { decodeLean, recordOf } from '../object-record.ts';

const volumes = { group: '', version: 'v1', resource: 'persistentvolumes' } as const;
const attachments = { group: 'storage.k8s.io', version: 'v1', resource: 'volumeattachments' } as const;

/**
 * Whether any pod in `namespace` that is assigned to the node satisfies `matches`. Mirror pods do not count, because
 * the node creates those itself.
 */
export function hasPod(
  store: Pick<Store, 'range'>,
  namespace: string,
  node: string,
  matches: (pod: Pod) => boolean | undefined,
): boolean {
  return store.range(collectionRange(resources.pods, namespace)).items.some((item) => {
    const pod = decodeLean(recordOf(item)) as Pod;
    return pod.spec?.nodeName === node && !isMirrorPod(pod) && matches(pod);
  });
}

/** Whether a pod on the node uses the PersistentVolumeClaim, directly or through an ephemeral volume. */
export function usesClaim(store: Pick<Store, 'range'>, namespace: string, claim: string, node: string): boolean {
  return hasPod(store, namespace, node, (pod) => claimNames(pod).includes(claim));
}

export function usesVolume(store: Pick<Store, 'range' | 'get'>, name: string, node: string): boolean {
  const item = store.get(objectKey(volumes, undefined, name));
  const claim = item && (decodeLean(recordOf(item)) as PersistentVolume).spec?.claimRef;
  return claim?.namespace !== undefined && usesClaim(store, claim.namespace, claim.name ?? '', node);
}

/** Whether the Secret is needed to mount a volume of a pod on the node. */
export function usesVolumeSecret(
  store: Pick<Store, 'range'>,
  namespace: string,
  secret: string,
  node: string,
): boolean {
  return store.range(collectionRange(volumes, undefined)).items.some((item) => {
    const { spec } = decodeLean(recordOf(item)) as PersistentVolume;
    const claim = spec?.claimRef;
    const isMeant = volumeSecrets(spec).some(
      (one) => one?.name === secret && (one.namespace || claim?.namespace) === namespace,
    );
    return isMeant && claim?.namespace !== undefined && usesClaim(store, claim.namespace, claim.name ?? '', node);
  });
}

/**
 * Returns the Secrets that a node needs for the volume. The Secrets of a CSI controller are excluded, because a
 * controller never runs with a node's identity.
 */
function volumeSecrets(spec: PersistentVolume['spec']): ({ name?: string; namespace?: string } | undefined)[] {
  const { csi, azureFile, cephfs, cinder, flexVolume, iscsi, rbd, scaleIO, storageos } = spec ?? {};
  const azure = azureFile && { name: azureFile.secretName, namespace: azureFile.secretNamespace };
  return [
    csi?.nodePublishSecretRef,
    csi?.nodeStageSecretRef,
    csi?.nodeExpandSecretRef,
    azure,
    cephfs?.secretRef,
    cinder?.secretRef,
    flexVolume?.secretRef,
    iscsi?.secretRef,
    rbd?.secretRef,
    scaleIO?.secretRef,
    storageos?.secretRef,
  ] as ({ name?: string; namespace?: string } | undefined)[];
}

export function isAttachedTo(store: Pick<Store, 'get'>, name: string, node: string): boolean {
  const item = store.get(objectKey(attachments, undefined, name));
  return item !== undefined && (decodeLean(recordOf(item)) as TypedObject as VolumeAttachment).spec?.nodeName === node;
}

/** Whether a pod on the node uses the ResourceClaim: by name, through a template or for its extended resources. */
export function usesResourceClaim(
  store: Pick<Store, 'range'>,
  namespace: string,
  claim: string,
  node: string,
): boolean {
  return hasPod(
    store,
    namespace,
    node,
    ({ spec, status }) =>
      status?.extendedResourceClaimStatus?.resourceClaimName === claim ||
      spec?.resourceClaims?.some(({ resourceClaimName }) => resourceClaimName === claim) ||
      status?.resourceClaimStatuses?.some(({ resourceClaimName }) => resourceClaimName === claim),
  );
}
