/**
 * Reads `status.volumesInUse`. A node lists a CSI volume there from before mounting it until after unmounting it. Pure.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { Change } from '../../runtime/control-loop.ts';

export function volumesInUse(node: Node | undefined): readonly string[] {
  return node?.status?.volumesInUse ?? [];
}

/** Returns the volumes that the node has stopped listing, or all if it was deleted or became unready or lost. */
export function releasedBy({ object, old, isGone }: Change<Node>): readonly string[] {
  if (isGone || (old && readiness(old) !== readiness(object) && !isReady(object))) return volumesInUse(object);
  const now = new Set(volumesInUse(object));
  return volumesInUse(old).filter((name) => !now.has(name));
}

export function isReady(node: Node): boolean {
  return readiness(node) === 'True';
}

/** Whether the node has not been marked lost. One that reports itself as not ready still has its volumes mounted. */
export function isAlive(node: Node): boolean {
  return readiness(node) !== 'Unknown';
}

function readiness({ status }: Node): string | undefined {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status;
}
