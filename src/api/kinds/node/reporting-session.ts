/** The annotations that guard `status.volumesInUse` against abandoned sessions (`src/dispatcher/session-fence.ts`). */
import type { Node } from '../../generated/types/core-v1.ts';

export const sessionAnnotation = 'volume.trimast.io/reporting-session';
/** Set on a Node that a Hello creates, and removed by the agent's first report. */
export const awaitingReportAnnotation = 'volume.trimast.io/awaiting-report';

/** Whether the Node's volumes are known only from a Hello, which may have been outdated when it arrived. */
export function awaitsReport(node: Node): boolean {
  return node.metadata?.annotations?.[awaitingReportAnnotation] !== undefined;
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
