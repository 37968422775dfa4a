/**
 * Reads `status.volumesInUse`, in which a node lists each CSI volume from before it mounts it until it has unmounted
 * it. Pure.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { Change } from '../../runtime/control-loop.ts';

export function volumesInUse(node: Node | undefined): readonly string[] {
  return node?.status?.volumesInUse ?? [];
}

/** Returns the volumes that the node has stopped listing, or all its volumes if it was deleted or became unready. */
export function releasedBy({ object, old, isGone }: Change<Node>): readonly string[] {
  if (isGone || (old && isReady(old) && !isReady(object))) return volumesInUse(object);
  const now = new Set(volumesInUse(object));
  return volumesInUse(old).filter((name) => !now.has(name));
}

export function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
}
