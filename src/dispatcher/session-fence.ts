/**
 * Keeps an abandoned session from erasing a volume in the Node's `status.volumesInUse`, which would let the controller
 * detach a mounted volume. A report can reach its master after the agent has moved on and mounted another volume.
 *
 * A report that lists volumes also writes its session's ID into an annotation, in the same update. A session may report
 * only while the Node has its own ID, or one that it saw before it sent Welcome. An agent reports only after Welcome,
 * and opens its next session later still, so a session never accepts the ID of a successor. A current session that
 * meets the ID of a late predecessor ends too, and its agent reconnects.
 */
import { randomUUID } from 'node:crypto';
import type { Node } from '../api/generated/types/core-v1.ts';
import { sessionAnnotation, sessionOf } from '../api/kinds/node/reporting-session.ts';

export class SessionFence {
  readonly #id = randomUUID();
  readonly #inherited = new Set<string>();

  /** Accepts the session that this Node names as a predecessor. Call it only before Welcome. */
  inherit(node: Node): void {
    this.#inherited.add(markOf(node));
  }

  /** Whether this session may write the status of this version of the Node. */
  admits(node: Node): boolean {
    return sessionOf(node) === this.#id || this.#inherited.has(markOf(node));
  }

  /** Returns a copy of the Node that names this session. */
  claim(node: Node): Node {
    const annotations = { ...node.metadata?.annotations, [sessionAnnotation]: this.#id };
    return { ...node, metadata: { ...node.metadata, annotations } };
  }
}

/** Includes the UID, because a Node that is registered again lists its volumes without naming a session. */
function markOf(node: Node): string {
  return `${node.metadata?.uid}/${sessionOf(node) ?? ''}`;
}
