/** The annotation that fences an agent's abandoned sessions (`src/dispatcher/session-fence.ts`). */
import type { Node } from '../../generated/types/core-v1.ts';

export const sessionAnnotation = 'volume.trimast.io/reporting-session';

/** Returns the ID of the last session that listed volumes on this Node, if any has. */
export function sessionOf(node: Node): string | undefined {
  return node.metadata?.annotations?.[sessionAnnotation];
}

/** Restores the annotation from `old`, in place. It belongs to the status, so a saved Node does not reset it. */
export function keepSession(node: Node, old: Node): void {
  const session = sessionOf(old);
  if (session === undefined || session === sessionOf(node)) return;
  node.metadata = { ...node.metadata, annotations: { ...node.metadata?.annotations, [sessionAnnotation]: session } };
}
