/** Decides whether the submounts of a read-only volume are read-only too (`recursiveReadOnly`). Pure. */
import type { VolumeMount, VolumeMountStatus } from '../../api/generated/types/core-v1.ts';

/**
 * Whether the mount is recursively read-only. `isSupported` says whether the pod's runtime handler supports that.
 * @throws Error when the mode is Enabled but unsupported
 */
export function isRecursivelyReadOnly({ name, recursiveReadOnly: mode }: VolumeMount, isSupported: boolean): boolean {
  if (mode === 'Enabled' && !isSupported) {
    const what = `volume "${name}" requested recursive read-only mode, but it is not supported by the runtime`;
    throw new Error(`failed to resolve recursive read-only mode: ${what}`);
  }
  return isGiven(mode, isSupported);
}

/** Returns the mounts for a container's status, which shows users how `IfPossible` was resolved. */
export function mountStatuses(mounts: readonly VolumeMount[], isSupported: boolean): VolumeMountStatus[] {
  return mounts.map(({ name, mountPath, readOnly, recursiveReadOnly: mode }) => {
    if (!readOnly) return { name, mountPath };
    return { name, mountPath, readOnly, recursiveReadOnly: isGiven(mode, isSupported) ? 'Enabled' : 'Disabled' };
  });
}

function isGiven(mode: string | undefined, isSupported: boolean): boolean {
  return isSupported && (mode === 'Enabled' || mode === 'IfPossible');
}
