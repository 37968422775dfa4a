/**
 * Chooses a node for a pod: filters find enough fitting nodes, and scores select among them. The search is skipped if
 * the pod fits on its nominated node or, in a large cluster, on a runner-up of an earlier search.
 *
 * In a large cluster a search stops once it has enough fitting nodes. The next one starts where it ended, so every node
 * gets its turn.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo, PodShape } from '../types.ts';
import { type Diagnosis, Refusals, type Refused } from './diagnosis.ts';
import type { Framework, Prepared } from './framework.ts';
import type { Nominations } from './nominations.ts';
import { looksAtOneNode, mayBeCured, type Plugin, type Refusal, type Rescue } from './plugin.ts';
import { RunnersUp } from './runners-up.ts';
import { type Scores, scoreNodes } from './scores.ts';
import { type Candidates, SharedAnswers } from './shared-answers.ts';

/**
 * The minimum number of fitting nodes at which a search may stop. In a cluster of up to this many nodes, a search
 * examines all of them.
 */
const fewNodes = 100;
const leastPercent = 5;

export interface DeciderOptions {
  /**
   * The percentage of nodes that must be found to fit before the search stops. If absent or 0, the search stops at 100
   * fitting nodes. For a pod with preferred affinity, the default is instead 50 % in small clusters, falling to 5 % at
   * about 5,600 nodes. The search never stops before 100.
   */
  readonly percentageOfNodesToScore?: number | undefined;
}

export type Decision =
  | { readonly node: NodeInfo; readonly diagnosis?: undefined }
  | { readonly node?: undefined; readonly diagnosis: Diagnosis };

/** The result of evaluating all nodes: the refusals, the fitting nodes and their scores. */
export interface Explanation {
  readonly diagnosis: Diagnosis;
  readonly fitting: readonly NodeInfo[];
  readonly scores: Scores;
}

interface Found {
  readonly everywhere?: Diagnosis['everywhere'];
  readonly refused: readonly Refused[];
  readonly fitting: readonly NodeInfo[];
}

export class Decider {
  readonly #framework: Framework;
  readonly #cluster: Cluster;
  readonly #nominations: Nominations;
  readonly #options: DeciderOptions;
  readonly #shared: SharedAnswers;
  readonly #runnersUp: RunnersUp;
  readonly #needs = new WeakMap<PodShape, string>();
  /** The position at which the next search starts. */
  #turn = 0;

  constructor(framework: Framework, cluster: Cluster, nominations: Nominations, options: DeciderOptions = {}) {
    this.#framework = framework;
    this.#cluster = cluster;
    this.#nominations = nominations;
    this.#options = options;
    this.#shared = new SharedAnswers(framework, cluster);
    this.#runnersUp = new RunnersUp(cluster);
  }

  decide(pod: PodInfo): Decision {
    const nominated = this.#cluster.node(this.#nominations.nodeOf(pod.key) ?? '');
    if (nominated && !this.refusalOf(pod, nominated)) return { node: nominated };
    const isLarge = this.#cluster.nodes.length > fewNodes;
    const runnerUp = isLarge ? this.#runnersUp.next(pod) : undefined;
    if (runnerUp && !this.refusalOf(pod, runnerUp)) return { node: runnerUp };
    const found = this.#search(pod, this.#enough(pod));
    const { fitting } = found;
    if (fitting.length === 0) return { diagnosis: this.#diagnosis(found) };
    if (fitting.length === 1) return { node: fitting[0]! };
    const { totals } = scoreNodes(this.#framework, pod, fitting, this.#cluster);
    const best = indexOfBest(totals);
    if (isLarge) this.#runnersUp.keep(pod, fitting, totals, best);
    return { node: fitting[best]! };
  }

  /** Returns the fitting nodes that one search finds. In a large cluster, that may be only some of them. */
  fitting(pod: PodInfo): readonly NodeInfo[] {
    return this.#search(pod, this.#enough(pod)).fitting;
  }

  /** Evaluates all nodes without choosing one. */
  explain(pod: PodInfo): Explanation {
    const found = this.#search(pod, Number.POSITIVE_INFINITY);
    const { fitting } = found;
    return {
      diagnosis: this.#diagnosis(found),
      fitting,
      scores: scoreNodes(this.#framework, pod, fitting, this.#cluster),
    };
  }

  /** Runs all filters on one node against the current cluster state. */
  refusalOf(pod: PodInfo, node: NodeInfo): Refusal | undefined {
    return this.#refusalOf(pod, node, this.#framework.prepare(pod, this.#cluster));
  }

  #refusalOf(pod: PodInfo, node: NodeInfo, prepared: Prepared): Refusal | undefined {
    const { everywhere, onlyNodes } = prepared;
    if (everywhere) return everywhere.refusal;
    if (onlyNodes && !onlyNodes.has(node.name)) return elsewhere(prepared);
    return (this.#shared.refusalOf(pod, node) ?? this.#refusedNow(pod, node, prepared))?.[1];
  }

  /**
   * Returns a key that is equal for pods that node-local filters treat alike. It includes the priority, which
   * determines the nominations that apply.
   */
  needsOf(pod: PodInfo): string {
    let needs = this.#needs.get(pod.shape);
    if (needs === undefined) {
      const texts = this.#framework.plugins.map((plugin) => plugin.localBy?.(pod) ?? plugin.sharedBy?.(pod));
      needs = JSON.stringify([pod.shape.schedulerName, pod.priority, ...texts]);
      this.#needs.set(pod.shape, needs);
    }
    return needs;
  }

  /**
   * Whether every given node is refused by a node-local filter, which changes on other nodes cannot affect. Also
   * returns false if PreFilter rejects the pod or restricts its nodes.
   */
  areFull(pod: PodInfo, nodes: readonly NodeInfo[]): boolean {
    const prepared = this.#framework.prepare(pod, this.#cluster);
    if (prepared.everywhere || prepared.onlyNodes) return false;
    return nodes.every((node) => {
      const [plugin] = this.#refusedNow(pod, node, prepared) ?? this.#shared.refusalOf(pod, node) ?? [];
      return plugin !== undefined && looksAtOneNode(plugin);
    });
  }

  /** Builds the context for PostFilter plugins. */
  rescue(pod: PodInfo, { everywhere, refused }: Diagnosis): Rescue {
    const curable = everywhere ? [] : refused.filter(({ refusal }) => !refusal.isFinal);
    // As in kube-scheduler, a plugin that skipped the pod is not run again while victims are tried.
    const { concerned } = this.#framework.prepare(pod, this.#cluster);
    const prepare = (one: PodInfo) => this.#framework.prepare(one, this.#cluster, one === pod ? concerned : undefined);
    let prepared: Prepared | undefined;
    return {
      cluster: this.#cluster,
      curable: curable.map(({ nodes }) => nodes),
      nominatedNode: this.#cluster.node(this.#nominations.nodeOf(pod.key) ?? ''),
      refusalOf: (one, node) => this.#refusalOf(one, node, prepare(one)),
      staysRefused: (node) => {
        prepared ??= prepare(pod);
        return staysRefused(pod, node, prepared);
      },
    };
  }

  #search(pod: PodInfo, enough: number): Found {
    const prepared = this.#framework.prepare(pod, this.#cluster);
    const { everywhere, onlyNodes } = prepared;
    if (everywhere) return { everywhere, refused: [], fitting: [] };
    const { nodes, refused: early } = onlyNodes ? this.#named(pod, prepared) : this.#shared.candidates(pod);
    const fitting: NodeInfo[] = [];
    const refused = new Refusals();
    const start = nodes.length > enough ? this.#turn % nodes.length : 0;
    let seen = 0;
    while (seen < nodes.length && fitting.length < enough) {
      const at = start + seen++;
      const node = nodes[at < nodes.length ? at : at - nodes.length]!;
      const found = this.#refusedNow(pod, node, prepared);
      if (found) refused.add(node, ...found);
      else fitting.push(node);
    }
    if (nodes.length > enough) this.#turn += seen;
    return { refused: [...early, ...refused.all], fitting };
  }

  #diagnosis({ everywhere, refused }: Found): Diagnosis {
    return { nodeCount: this.#cluster.nodes.length, refused, everywhere };
  }

  /**
   * Returns the candidates for a pod that PreFilter restricted to named nodes. The other nodes are refused without
   * running the filters.
   */
  #named(pod: PodInfo, prepared: Prepared): Candidates {
    const { onlyNodes, onlyNodesBy } = prepared;
    const nodes: NodeInfo[] = [];
    const refused = new Refusals();
    for (const name of onlyNodes!) {
      const node = this.#cluster.node(name);
      const found = node && this.#shared.refusalOf(pod, node);
      if (found) refused.add(node, ...found);
      else if (node) nodes.push(node);
    }
    const others = this.#cluster.nodes.filter(({ name }) => !onlyNodes!.has(name));
    return {
      nodes,
      refused: [...refused.all, { plugin: onlyNodesBy[0]!, refusal: elsewhere(prepared), nodes: others }],
    };
  }

  /**
   * Runs the filters that are not shared. If nominated pods take precedence on the node, runs them again with those
   * pods added. Both runs must pass, because the nominated pods may end up elsewhere.
   */
  #refusedNow(pod: PodInfo, node: NodeInfo, prepared: Prepared): [Plugin, Refusal] | undefined {
    const found = this.#framework.refusalOf(pod, node, prepared);
    if (found || this.#nominations.isEmpty) return found;
    const ahead = this.#nominations.ahead(pod, node.name);
    return ahead.length > 0 ? this.#refusedWith(pod, node, ahead) : undefined;
  }

  #refusedWith(pod: PodInfo, node: NodeInfo, others: readonly PodInfo[]): [Plugin, Refusal] | undefined {
    return this.#cluster.whatIf(node, ({ add }) => {
      for (const other of others) add(other);
      const prepared = this.#framework.prepare(pod, this.#cluster);
      const { everywhere } = prepared;
      if (everywhere) return [everywhere.plugin, everywhere.refusal];
      return this.#framework.refusalOf(pod, node, prepared);
    });
  }

  /**
   * Returns how many fitting nodes are enough to choose from. Unless a percentage is configured, a hundred suffice for
   * a pod without preferred affinity.
   */
  #enough({ shape }: PodInfo): number {
    const count = this.#cluster.nodes.length;
    const { percentageOfNodesToScore } = this.#options;
    const hasWishes = shape.preferredNodes.length + shape.preferredAffinity.length > 0;
    if (!percentageOfNodesToScore && !hasWishes) return fewNodes;
    const percent = percentageOfNodesToScore || Math.max(leastPercent, 50 - Math.floor(count / 125));
    return Math.max(fewNodes, Math.floor((count * percent) / 100));
  }
}

/**
 * Returns the index of the highest score. Ties go to the first node. With round-robin, two workloads whose pods arrive
 * in turn could each keep landing on the same nodes.
 */
function indexOfBest(totals: Float64Array): number {
  let best = 0;
  for (let i = 1; i < totals.length; i++) if (totals[i]! > totals[best]!) best = i;
  return best;
}

function staysRefused(pod: PodInfo, node: NodeInfo, { plugins, states }: Prepared): boolean {
  return plugins.some((plugin, index) => {
    const refusal = looksAtOneNode(plugin) ? undefined : plugin.filter(pod, node, states[index]);
    if (!refusal || refusal.isFinal) return refusal !== undefined;
    for (const other of node.pods.values())
      if (mayBeCured(plugin, { type: 'pod-gone', node, pod: other }, pod)) return false;
    return true;
  });
}

function elsewhere({ onlyNodesBy }: Prepared): Refusal {
  const names = onlyNodesBy.map((plugin) => plugin.name).join(' ');
  return { reasons: [`node(s) didn't satisfy plugin(s) [${names}]`], isFinal: true };
}
