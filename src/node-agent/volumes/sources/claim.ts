/** The volume source for PersistentVolumeClaims: provides the bound volume as a file system or a block device. */
import type { Container, PersistentVolume, Volume } from '../../../api/generated/types/core-v1.ts';
import { claimNameOf } from '../../../api/meta/pod-claims.ts';
import { isNodeToGrow } from '../../../api/volume-binding/growth.ts';
import { MissingObjectError, type PodObjects } from '../../pod/env.ts';
import { allContainers, type WantedPod } from '../../pod/types.ts';
import type { Mounter } from '../mounts.ts';
import { isShown } from '../shown.ts';
import type { PersistentSource } from './persistent.ts';
import type { VolumeSource } from './source.ts';

/** `mayMount` throws when nothing may be mounted for the pod now. */
export function claimSource(
  mounter: Mounter,
  sources: readonly PersistentSource[],
  mayMount: (podUid: string) => void = () => {},
): VolumeSource {
  return {
    handles: ({ persistentVolumeClaim, ephemeral }) => (persistentVolumeClaim ?? ephemeral) !== undefined,
    isWritable: ({ persistentVolumeClaim }) => persistentVolumeClaim?.readOnly !== true,
    usesPodDisk: () => false,
    outlivesPod: true,
    async prepare({ pod, volume, place, objects }) {
      // A mounted volume stays, whatever has happened to its claim since.
      if (await isShown(mounter, place)) {
        refresh(pod, volume, place, objects);
        await grow(pod, volume, objects);
        return;
      }
      const bound = boundVolume(pod, volume, objects);
      const { name = '' } = bound.metadata!;
      const spec = bound.spec!;
      const source = sources.find((one) => one.handles(spec));
      if (!source) throw new Error(`volume "${name}" is of a kind that this node cannot provide`);
      const isDevice = spec.volumeMode === 'Block';
      checkUse(pod, volume, isDevice);
      const isReadOnly = isReadOnlyEverywhere(pod, volume);
      mayMount(pod.metadata.uid);
      await source.show({ name, spec, pod, place, isDevice, isReadOnly });
      await grow(pod, volume, objects);
    },
    async release(podUid) {
      for (const source of sources) await source.release?.(podUid);
    },
  };

  function refresh(pod: WantedPod, volume: Volume, place: string, objects: PodObjects): void {
    const bound = objects.volumeOfClaim?.(claimNameOf(pod.metadata.name, volume)!);
    const { metadata, spec } = bound ?? {};
    if (!spec) return;
    const isReadOnly = isReadOnlyEverywhere(pod, volume);
    const request = { name: metadata?.name ?? '', spec, pod, place, isDevice: spec.volumeMode === 'Block', isReadOnly };
    sources.find((one) => one.handles(spec))?.refresh?.(request);
  }

  async function grow(pod: WantedPod, volume: Volume, objects: PodObjects): Promise<void> {
    const claimName = claimNameOf(pod.metadata.name, volume)!;
    const [claim, bound] = [objects.claim?.(claimName), objects.volumeOfClaim?.(claimName)];
    if (!claim || !bound?.spec || !isNodeToGrow(claim)) return;
    const { metadata, spec } = bound;
    await sources.find((one) => one.handles(spec))?.grow?.({ name: metadata?.name ?? '', spec, pod, claim });
  }
}

/**
 * Returns the PersistentVolume that is bound to the volume's claim. @throws MissingObjectError while the claim is
 * missing or unbound, or is an ephemeral claim that the pod does not own
 */
export function boundVolume(pod: WantedPod, volume: Volume, objects: PodObjects): PersistentVolume {
  const claimName = claimNameOf(pod.metadata.name, volume)!;
  const claim = objects.claim?.(claimName);
  if (!claim) throw new MissingObjectError(`persistentvolumeclaim "${claimName}" not found`);
  const isForeign = volume.ephemeral && !claim.metadata?.ownerReferences?.some(({ uid }) => uid === pod.metadata.uid);
  if (isForeign) throw new MissingObjectError(`PVC "${claimName}" was not created for this pod (pod is not owner)`);
  const bound = objects.volumeOfClaim?.(claimName);
  if (claim.status?.phase !== 'Bound' || !bound)
    throw new MissingObjectError(`persistentvolumeclaim "${claimName}" is not bound to a volume yet`);
  return bound;
}

/**
 * Whether all the pod's references to this claim are read-only. Otherwise it is mounted writable, and only the
 * container mounts of the read-only references are read-only.
 */
function isReadOnlyEverywhere({ metadata, spec }: WantedPod, volume: Volume): boolean {
  const claim = claimNameOf(metadata.name, volume);
  return [volume, ...(spec.volumes ?? [])].every(
    (one) => claimNameOf(metadata.name, one) !== claim || one.persistentVolumeClaim?.readOnly === true,
  );
}

/** Rejects a Block volume in `volumeMounts`, and a Filesystem volume in `volumeDevices`. */
function checkUse(pod: WantedPod, { name }: Volume, isDevice: boolean): void {
  const names = (use: (container: Container) => readonly { readonly name: string }[] | undefined) =>
    allContainers(pod).some((container) => use(container)?.some((one) => one.name === name));
  if (isDevice && names(({ volumeMounts }) => volumeMounts))
    throw new Error(`volume ${name} has volumeMode Block, but is specified in volumeMounts`);
  if (!isDevice && names(({ volumeDevices }) => volumeDevices))
    throw new Error(`volume ${name} has volumeMode Filesystem, but is specified in volumeDevices`);
}
