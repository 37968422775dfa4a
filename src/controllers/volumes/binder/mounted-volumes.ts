/**
 * Tells the binder which node may still have a CSI volume mounted. That is a node that lists the volume and is not
 * lost, or for a limited time one whose Node was deleted in that state, since its agent can no longer report.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { Informer } from '../../../client/informer.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Change } from '../../runtime/control-loop.ts';
import { wasLost } from '../../shared/lost-nodes.ts';
import { forceAfterMs } from '../attachment/plan.ts';
import { volumesInUse } from '../drivers/volumes-in-use.ts';

export interface Mount {
  readonly node: string;
  /** How much longer a deleted Node counts. Undefined while the Node exists. */
  readonly leftMs?: number;
}

export class MountedVolumes {
  readonly #nodes: Informer<Node>;
  readonly #clock: Clock;
  /** By entry in `volumesInUse` and by deleted node: the monotonic time until which the node counts. */
  readonly #ofDeleted = new Map<string, Map<string, number>>();

  constructor(nodes: Informer<Node>, clock: Clock) {
    this.#nodes = nodes;
    this.#clock = clock;
    nodes.addIndexer('volumesInUse', volumesInUse);
  }

  observe({ object, old, isGone }: Change<Node>): void {
    const node = object.metadata!.name!;
    const deleted = isGone ? object : old?.metadata?.uid !== object.metadata?.uid ? old : undefined;
    if (deleted && !wasLost(deleted)) {
      this.#forgetExpired();
      const untilMs = this.#clock.monotonicMs() + forceAfterMs;
      for (const name of volumesInUse(deleted))
        this.#ofDeleted.set(name, (this.#ofDeleted.get(name) ?? new Map<string, number>()).set(node, untilMs));
    }
    // The agent has registered again, and will report when it unmounts these volumes.
    if (!isGone) for (const name of volumesInUse(object)) this.#ofDeleted.get(name)?.delete(node);
  }

  /** `name` is the volume's entry in `volumesInUse`. */
  find(name: string): Mount | undefined {
    const listing = this.#nodes.byIndex('volumesInUse', name).find((node) => !wasLost(node));
    if (listing) return { node: listing.metadata!.name! };
    for (const [node, untilMs] of this.#ofDeleted.get(name) ?? []) {
      const leftMs = untilMs - this.#clock.monotonicMs();
      if (leftMs > 0) return { node, leftMs };
    }
    return undefined;
  }

  #forgetExpired(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [name, nodes] of this.#ofDeleted)
      if (nodes.values().every((untilMs) => untilMs <= nowMs)) this.#ofDeleted.delete(name);
  }
}
