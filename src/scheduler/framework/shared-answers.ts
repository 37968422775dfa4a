/**
 * Splits the nodes into candidates and those refused by static properties (labels, taints, cordon, declared features).
 * The result is shared by all pods with the same node requirements, until the cluster's node version changes.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo, PodShape } from '../types.ts';
import { Refusals, type Refused } from './diagnosis.ts';
import type { Framework } from './framework.ts';
import type { Plugin, Refusal } from './plugin.ts';

export interface Candidates {
  readonly nodes: readonly NodeInfo[];
  readonly refused: readonly Refused[];
}

/** The maximum number of cached results. Each costs two words per node. */
const maxRemembered = 500;

export class SharedAnswers {
  readonly #framework: Framework;
  readonly #cluster: Cluster;
  readonly #byRequirements = new Map<string, Candidates>();
  /** The same results by shape, which avoids building the key. */
  #byShape = new WeakMap<PodShape, Candidates>();
  #version = 0;

  constructor(framework: Framework, cluster: Cluster) {
    this.#framework = framework;
    this.#cluster = cluster;
  }

  candidates(pod: PodInfo): Candidates {
    if (this.#version !== this.#cluster.version || this.#byRequirements.size > maxRemembered) {
      this.#byRequirements.clear();
      this.#byShape = new WeakMap();
      this.#version = this.#cluster.version;
    }
    const known = this.#byShape.get(pod.shape);
    if (known) return known;
    const wish = this.#framework.shared.map((plugin) => plugin.sharedBy(pod)).join('\n');
    let candidates = this.#byRequirements.get(wish);
    if (!candidates) {
      candidates = this.#sort(pod);
      this.#byRequirements.set(wish, candidates);
    }
    this.#byShape.set(pod.shape, candidates);
    return candidates;
  }

  refusalOf(pod: PodInfo, node: NodeInfo): [Plugin, Refusal] | undefined {
    for (const plugin of this.#framework.shared) {
      const refusal = plugin.filter(pod, node, undefined);
      if (refusal) return [plugin, refusal];
    }
    return undefined;
  }

  #sort(pod: PodInfo): Candidates {
    const nodes: NodeInfo[] = [];
    const refused = new Refusals();
    for (const node of this.#cluster.nodes) {
      const found = this.refusalOf(pod, node);
      if (found) refused.add(node, ...found);
      else nodes.push(node);
    }
    return { nodes, refused: refused.all };
  }
}
