/**
 * In a large cluster, many nodes score about as well as the winner. The next identical pods take those runners-up
 * without a search: at most one per zone, only unchanged nodes, and only while the cluster as a whole has changed
 * little.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo, PodShape } from '../types.ts';

/** How far a runner-up may score below the winner, out of several hundred points: about the effect of one small pod. */
const tolerance = 3;
/** The maximum number of additional pods that one search serves. */
const maxKept = 10;
const maxShapes = 1_000;

const zone = 'topology.kubernetes.io/zone';

interface Kept {
  /** Each node with its change count at the time of the search. The last entry is used first. */
  readonly nodes: (readonly [node: NodeInfo, changes: number])[];
  readonly clusterChanges: number;
}

export class RunnersUp {
  readonly #cluster: Cluster;
  readonly #byShape = new Map<PodShape, Kept>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Remembers the runners-up of a search. `taken` is the index of the winner in `fitting`. */
  keep({ shape }: PodInfo, fitting: readonly NodeInfo[], totals: Float64Array, taken: number): void {
    const enough = totals[taken]! - tolerance;
    const others: (readonly [NodeInfo, number])[] = [];
    const zones = new Set([fitting[taken]!.labels[zone]]);
    for (let i = 0; i < fitting.length && others.length < maxKept; i++) {
      if (i === taken || totals[i]! < enough) continue;
      const node = fitting[i]!;
      const itsZone = node.labels[zone];
      if (itsZone !== undefined && zones.has(itsZone)) continue;
      zones.add(itsZone);
      others.push([node, node.changes]);
    }
    if (this.#byShape.size >= maxShapes) this.#byShape.clear();
    this.#byShape.set(shape, { nodes: others, clusterChanges: this.#cluster.changes });
  }

  /** Returns the next runner-up. The caller must check that it still fits. */
  next({ shape }: PodInfo): NodeInfo | undefined {
    const kept = this.#byShape.get(shape);
    if (!kept || this.#cluster.changes - kept.clusterChanges > this.#cluster.nodes.length) return undefined;
    for (let one = kept.nodes.pop(); one; one = kept.nodes.pop()) {
      const [node, changes] = one;
      if (node.changes === changes && this.#cluster.node(node.name) === node) return node;
    }
    return undefined;
  }
}
