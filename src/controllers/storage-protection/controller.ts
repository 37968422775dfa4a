/**
 * Maintains the protection finalizer of claims, volumes and VolumeAttributesClasses (Kubernetes, "Storage Object in Use
 * Protection"). Admission adds it. This controller restores it if a live object loses it, and removes it once the
 * object is deleted and no longer in use.
 */

import type { PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../api/generated/types/storage-v1.ts';
import { isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { awaitCaches, readExactly } from '../runtime/evidence.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { isDeleting } from '../shared/owners.ts';
import { attributesClassesOf, claimsOf, isClaimUsed, isVolumeUsed } from './plan.ts';

const workers = 4;
const claims = { group: '', version: 'v1', resource: 'persistentvolumeclaims' } as const;
const volumes = { group: '', version: 'v1', resource: 'persistentvolumes' } as const;
const classes = { group: 'storage.k8s.io', version: 'v1', resource: 'volumeattributesclasses' } as const;

export function storageProtectionController(context: ControllerContext): Runnable {
  const { client } = context;

  const claimLoop = new ControlLoop<PersistentVolumeClaim>(context, {
    resource: claims,
    kind: 'PersistentVolumeClaim',
  });
  const pods = claimLoop.watches<Pod>(resources.pods, ({ object, isGone }) =>
    isGone || isDeleting(object) ? claimsOf(object) : [],
  );
  pods.addIndexer('claim', claimsOf);
  const claimsGo = released(claimLoop, 'kubernetes.io/pvc-protection', 'pvc-protection-controller', async (claim) => {
    const key = keyOf(claim);
    if (isClaimUsed(claim, pods.byIndex('claim', key))) return false;
    // The pod cache may be stale, so confirm with the API server.
    const { items } = await client.list<Pod>(resources.pods, { namespace: claim.metadata?.namespace });
    return !isClaimUsed(
      claim,
      items.filter((pod) => claimsOf(pod).includes(key)),
    );
  });

  const volumeLoop = new ControlLoop<PersistentVolume>(context, { resource: volumes, kind: 'PersistentVolume' });
  const attachments = volumeLoop.watches<VolumeAttachment>(resources.volumeAttachments, ({ object }) => [
    object.spec.source.persistentVolumeName,
  ]);
  // Index the attachments that have a finalizer, because their volume must be kept: an attacher adds its finalizer
  // before it attaches, and needs the volume's handle to detach.
  attachments.addIndexer('heldVolume', ({ metadata, spec }) =>
    metadata?.finalizers?.length ? [spec.source.persistentVolumeName ?? ''] : [],
  );
  const volumesGo = released(volumeLoop, 'kubernetes.io/pv-protection', 'pv-protection-controller', async (volume) => {
    if (isVolumeUsed(volume) || (await isAboutToBeBound(client, volume))) return false;
    await awaitCaches([attachments], volume);
    return attachments.countByIndex('heldVolume', keyOf(volume)) === 0;
  });

  const classLoop = new ControlLoop<TypedObject>(context, { resource: classes, kind: 'VolumeAttributesClass' });
  const users = [claims, volumes].map((resource) => {
    const informer = classLoop.watches<PersistentVolumeClaim & PersistentVolume>(resource, ({ object, old, isGone }) =>
      old || isGone ? attributesClassesOf(old ?? object) : [],
    );
    informer.addIndexer('attributesClass', attributesClassesOf);
    return informer;
  });
  const account = 'volumeattributesclass-protection-controller';
  const classesGo = released(classLoop, 'kubernetes.io/vac-protection', account, async (attributesClass) => {
    await awaitCaches(users, attributesClass);
    return users.every((informer) => informer.countByIndex('attributesClass', keyOf(attributesClass)) === 0);
  });

  const all = [claimsGo, volumesGo, classesGo];
  return { run: async () => void (await Promise.all(all.map((one) => one.run()))) };
}

/**
 * Whether the claim in the volume's `claimRef` already names this volume. False for a Released or Failed volume. The
 * binder writes the volume's phase last, so the claim may be bound and in use before the volume is Bound.
 */
async function isAboutToBeBound(client: ApiClient, { metadata, spec, status }: PersistentVolume): Promise<boolean> {
  const { namespace, name = '', uid } = spec?.claimRef ?? {};
  if (!uid || status?.phase === 'Released' || status?.phase === 'Failed') return false;
  const claim = await readExactly<PersistentVolumeClaim>(client, claims, { namespace, name, uid });
  return claim !== undefined && claim.spec?.volumeName === metadata?.name;
}

/**
 * Returns a loop that removes the finalizer from a terminating object as soon as `isFree` is true, and restores it on
 * live objects that have lost it.
 */
function released<T extends TypedObject>(
  loop: ControlLoop<T>,
  finalizer: string,
  account: string,
  isFree: (object: T) => Promise<boolean>,
): Runnable {
  const { resource } = loop.kind as { readonly resource: GroupVersionResource };
  const client = loop.context.clientOf(account);
  const concerns = (object: T) => isDeleting(object) === (object.metadata?.finalizers?.includes(finalizer) ?? false);
  return loop.runs(
    workers,
    async (object) => {
      if (!concerns(object) || (isDeleting(object) && !(await isFree(object)))) return undefined;
      const others = (object.metadata!.finalizers ?? []).filter((one) => one !== finalizer);
      const finalizers = isDeleting(object) ? others : [...others, finalizer];
      try {
        await client.update(resource, { ...object, metadata: { ...object.metadata, finalizers } });
      } catch (error) {
        // Ignore the error if the object was deleted or changed. A change requeues it through the watch.
        if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
      }
      return undefined;
    },
    { concerns },
  );
}

/** @deprecated Use {@link storageProtectionController}. */
export class StorageProtectionController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, storageProtectionController);
  }

  /** `item` is `claim KEY`, `volume NAME` or `class NAME`. */
  override reconcile(item: string) {
    const [word = '', key = ''] = item.split(' ');
    const kinds = { claim: 'PersistentVolumeClaim', volume: 'PersistentVolume', class: 'VolumeAttributesClass' };
    return this.reconcileIn(kinds[word as keyof typeof kinds], key);
  }
}
