/**
 * Reads `status.volumesInUse`. A node lists a CSI volume there from before mounting it until after unmounting it. Pure.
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
