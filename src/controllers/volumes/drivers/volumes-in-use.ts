/**
 * Reads `status.volumesInUse`. A node lists a CSI volume there from before mounting it until after unmounting it. Pure.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { Change } from '../../runtime/control-loop.ts';
import { wasLost } from '../../shared/lost-nodes.ts';

export function volumesInUse(node: Node | undefined): readonly string[] {
  return node?.status?.volumesInUse ?? [];
}

/** Returns the volumes that the node has stopped listing, or all if it was deleted or became unready or lost. */
export function releasedBy({ object, old, isGone }: Change<Node>): readonly string[] {
  if (isGone) return volumesInUse(object);
  if (old && ((isReady(old) && !isReady(object)) || (!wasLost(old) && wasLost(object))))
    return [...volumesInUse(old), ...volumesInUse(object)];
  const now = new Set(volumesInUse(object));
  return volumesInUse(old).filter((name) => !now.has(name));
}

export function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
}
