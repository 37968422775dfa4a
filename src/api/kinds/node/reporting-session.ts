/** The annotations that guard `status.volumesInUse` against abandoned sessions (`src/dispatcher/session-fence.ts`). */
import type { Node } from '../../generated/types/core-v1.ts';

export const sessionAnnotation = 'volume.trimast.io/reporting-session';
/** Written with each report of the agent. It holds the Node's UID, so that it does not count on a copy. */
export const reportedAnnotation = 'volume.trimast.io/reported-uid';

/** Whether the agent has reported to this Node. If not, its volumes stem from a manifest or a Hello. */
export function hasReport({ metadata }: Node): boolean {
  return metadata?.uid !== undefined && metadata.annotations?.[reportedAnnotation] === metadata.uid;
}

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
