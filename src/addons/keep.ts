/**
 * Decides which objects are never pruned: system namespaces, objects with the keep annotation, and objects whose
 * deletion could delete data.
 */
import type { CustomResourceDefinition } from '../api/generated/types/apiextensions-v1.ts';
import type { StatefulSet } from '../api/generated/types/apps-v1.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { resourceOfDefinition } from '../controllers/shared/custom-resources.ts';
import { type ClusterObjects, resourceOf } from './cluster-objects.ts';
import { describe } from './plan.ts';
import { keepAnnotation, type ObjectReference } from './types.ts';

const volumeKinds = new Set(['PersistentVolumeClaim', 'PersistentVolume', 'VolumeSnapshot', 'VolumeSnapshotContent']);
const systemNamespaces = new Set(['default', 'kube-system', 'kube-public', 'kube-node-lease']);
/** Controllers create these objects automatically, so they do not keep a namespace from being pruned. */
const byproductKinds = new Set(['Event', 'Lease', 'Endpoints']);
const byproducts = new Set(['ServiceAccount/default', 'ConfigMap/kube-root-ca.crt']);
const maxOwnerDepth = 8;

/**
 * Decides which objects to keep during one series of deletions. An instance caches the owners of each namespace's
 * PersistentVolumeClaims.
 */
export class KeepRules {
  readonly #cluster: ClusterObjects;
  readonly #claimOwners = new Map<string | undefined, Promise<Map<string, string>>>();

  constructor(cluster: ClusterObjects) {
    this.#cluster = cluster;
  }

  /**
   * Returns why the object must be kept, or undefined.
   *
   * @throws ApiError if that cannot be determined
   */
  async reason({ kind, namespace, name }: ObjectReference, live: TypedObject): Promise<string | undefined> {
    if (live.metadata?.annotations?.[keepAnnotation] === 'true') return `it has the annotation ${keepAnnotation}`;
    if (volumeKinds.has(kind)) return 'it is a volume or a snapshot of one';
    if (kind === 'Namespace') return this.#namespaceReason(name);
    if (kind === 'CustomResourceDefinition') return this.#definitionReason(live as CustomResourceDefinition);
    const retention = (live as StatefulSet).spec?.persistentVolumeClaimRetentionPolicy;
    if (kind === 'StatefulSet' && retention?.whenDeleted === 'Delete') return 'its claims would be deleted with it';
    if (!this.#claimOwners.has(namespace)) this.#claimOwners.set(namespace, this.#findClaimOwners(namespace));
    const owned = (await this.#claimOwners.get(namespace))?.get(live.metadata?.uid ?? '');
    return owned && `${owned} would be deleted with it`;
  }

  async #definitionReason(definition: CustomResourceDefinition): Promise<string | undefined> {
    const served = resourceOfDefinition(definition);
    if (!served) return 'it is not served, so it may still have objects';
    const { items } = await this.#cluster.client.list(resourceOf(served), { limit: 1 });
    return items.length > 0 ? 'it still has objects' : undefined;
  }

  async #namespaceReason(namespace: string): Promise<string | undefined> {
    if (systemNamespaces.has(namespace)) return 'the cluster needs it';
    for (const served of this.#cluster.kinds()) {
      const { kind, namespaced } = served;
      if (!namespaced || byproductKinds.has(kind)) continue;
      const { items } = await this.#cluster.client.list(resourceOf(served), { namespace, lean: true });
      // Owned objects other than volumes are ignored, because their owner in the namespace is either being deleted or
      // is checked itself.
      const held = items.find(
        ({ metadata }) =>
          volumeKinds.has(kind) ||
          !(
            metadata?.deletionTimestamp ||
            metadata?.ownerReferences?.length ||
            byproducts.has(`${kind}/${metadata?.name}`)
          ),
      );
      if (held) return `it holds ${kind} ${held.metadata?.name}`;
    }
    return undefined;
  }

  /**
   * Maps the UID of each direct or indirect owner of a claim to the description of one claim that it owns. Pods are
   * skipped, because their claims are ephemeral.
   */
  async #findClaimOwners(inNamespace: string | undefined): Promise<Map<string, string>> {
    const owners = new Map<string, string>();
    const climb = async (object: TypedObject, claim: ObjectReference, depth: number): Promise<void> => {
      for (const { apiVersion, kind, name, uid } of object.metadata?.ownerReferences ?? []) {
        if (kind === 'Pod' || owners.has(uid)) continue;
        owners.set(uid, describe(claim));
        const owner = await this.#cluster.get({ apiVersion, kind, name, namespace: claim.namespace });
        if (owner && depth < maxOwnerDepth) await climb(owner, claim, depth + 1);
      }
    };
    const options = { namespace: inNamespace, lean: true };
    for (const claim of (await this.#cluster.client.list(resources.persistentVolumeClaims, options)).items) {
      const { namespace, name = '' } = claim.metadata!;
      await climb(claim, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name }, 0);
    }
    return owners;
  }
}
