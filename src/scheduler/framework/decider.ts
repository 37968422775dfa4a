/**
 * The decision: which node for this pod. Filters leave enough nodes to choose from, scores choose among them.
 *
 * In a large cluster not all nodes are looked at. Each search goes on where the last one ended, so all get their turn.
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

/** Up to this many nodes all are looked at. */
const fewNodes = 100;
const leastPercent = 5;

export interface DeciderOptions {
  /**
   * How many nodes that fit are looked for. Absent or 0: 100 nodes; for a pod with preferred affinity 50 % in small
   * clusters down to 5 % in those of 5,600 nodes and more.
   */
  readonly percentageOfNodesToScore?: number | undefined;
}

export type Decision =
  | { readonly node: NodeInfo; readonly diagnosis?: undefined }
  | { readonly node?: undefined; readonly diagnosis: Diagnosis };

/** What each node gets from each plugin. */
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
  /** Where the next search begins. */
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

  /** Where it could go: as many nodes as are enough to choose from. */
  fitting(pod: PodInfo): readonly NodeInfo[] {
    return this.#search(pod, this.#enough(pod)).fitting;
  }

  /** Looks at all nodes, and takes none. */
  explain(pod: PodInfo): Explanation {
    const found = this.#search(pod, Number.POSITIVE_INFINITY);
    const { fitting } = found;
    return {
      diagnosis: this.#diagnosis(found),
      fitting,
      scores: scoreNodes(this.#framework, pod, fitting, this.#cluster),
    };
  }

  /** What all filters say of one node, as the cluster is now. */
  refusalOf(pod: PodInfo, node: NodeInfo): Refusal | undefined {
    return this.#refusalOf(pod, node, this.#framework.prepare(pod, this.#cluster));
  }

  #refusalOf(pod: PodInfo, node: NodeInfo, prepared: Prepared): Refusal | undefined {
    const { everywhere, onlyNodes } = prepared;
    if (everywhere) return everywhere.refusal;
    if (onlyNodes && !onlyNodes.has(node.name)) return elsewhere(prepared);
    return (this.#shared.refusalOf(pod, node) ?? this.#refusedNow(pod, node, prepared))?.[1];
  }

  /** The same text for pods whom a node refuses alike for what it is or holds, with the places that are kept there. */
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
   * Each of the nodes is refused for what it is or holds: nothing that happens on others can change that. False, too,
   * for a pod that is decided sooner than by a look at all nodes.
   */
  areFull(pod: PodInfo, nodes: readonly NodeInfo[]): boolean {
    const prepared = this.#framework.prepare(pod, this.#cluster);
    if (prepared.everywhere || prepared.onlyNodes) return false;
    return nodes.every((node) => {
      const [plugin] = this.#refusedNow(pod, node, prepared) ?? this.#shared.refusalOf(pod, node) ?? [];
      return plugin !== undefined && looksAtOneNode(plugin);
    });
  }

  /** For plugins that look for a way out. */
  rescue(pod: PodInfo, { everywhere, refused }: Diagnosis): Rescue {
    const curable = everywhere ? [] : refused.filter(({ refusal }) => !refusal.isFinal);
    // As in kube-scheduler: who has skipped the pod is not asked again while victims are tried.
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

  /** Only few nodes are possible: of the others nobody asks why. */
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

  /** Once without and once with the pods that have been promised a place there: they may go elsewhere in the end. */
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
   * How many fitting nodes are enough to choose from. What has no wishes of its own is as well off with the best of a
   * hundred.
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

/** The first of equals, as in kube-scheduler. Turns among them would fall in step with workloads whose pods come in turns, too. */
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
