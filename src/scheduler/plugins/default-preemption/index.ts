/**
 * Lets a pod that fits nowhere replace pods of lower priority. This plugin selects the victims, and the scheduler
 * deletes them.
 */
import { type Counts, count, formatReasons } from '../../framework/diagnosis.ts';
import { definePlugin, type Plugin, type Rescue, type Rescued, refusal } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo, PodShape } from '../../types.ts';
import { mostEvenFirst } from './evenness.ts';
import { type Budget, type Candidate, compareCandidates, selectVictims } from './victims.ts';

export interface PreemptionOptions {
  /** Returns the current PodDisruptionBudgets. */
  readonly budgets?: (() => readonly Budget[]) | undefined;
  /**
   * How many candidates to find: this percentage of the eligible nodes (default 0), but at least the absolute number
   * (default 100).
   */
  readonly minCandidateNodesPercentage?: number | undefined;
  readonly minCandidateNodesAbsolute?: number | undefined;
}

/** The cost of preempting on a node. */
interface Cost {
  readonly violations: number;
  readonly highest: number;
  readonly victimCount: number;
}

interface Remembered extends Cost {
  readonly nodeName: string;
}

/** The maximum number of pod shapes with cached candidates. */
const maxRemembered = 1_000;

const noVictims = refusal('No preemption victims found for incoming pod');

export function defaultPreemption(options: PreemptionOptions = {}): Plugin {
  const { budgets = () => [], minCandidateNodesPercentage = 0, minCandidateNodesAbsolute = 100 } = options;
  /**
   * The unused candidates of a search, best last. An identical pod takes the next valid one instead of searching again.
   */
  const leftOver = new Map<PodShape, Remembered[]>();
  let turn = 0;

  /**
   * Returns preemption candidates among `nodes`, best first, and stops searching once it has enough. Counts in
   * `reasons` why preemption would not help on the other nodes that it tried.
   */
  function search(pod: PodInfo, nodes: readonly NodeInfo[], rescue: Rescue, reasons: Counts): readonly Candidate[] {
    const enough = Math.max(minCandidateNodesAbsolute, (nodes.length * minCandidateNodesPercentage) / 100);
    const candidates: Candidate[] = [];
    const passedOver: NodeInfo[] = [];
    const look = (node: NodeInfo) => {
      const found = node.leastPriority < pod.priority ? selectVictims(pod, node, rescue, budgets()) : noVictims;
      if ('victims' in found) candidates.push(found);
      else for (const reason of found.reasons) count(reasons, reason);
    };
    for (let i = 0; i < nodes.length && candidates.length < enough; i++) {
      const node = nodes[(turn + i) % nodes.length]!;
      if (rescue.staysRefused(node)) passedOver.push(node);
      else look(node);
    }
    // If there is no candidate, evaluate the skipped nodes too, to report their reasons.
    if (candidates.length === 0) passedOver.forEach(look);
    turn += candidates.length;
    const ranked = rank(pod, candidates, rescue);
    const [best, ...others] = ranked.slice(0, servedBy(ranked));
    if (leftOver.size >= maxRemembered) leftOver.delete(leftOver.keys().next().value!);
    // Cache only candidates as cheap as the best. Others could be worse than the result of a new search.
    const alike = others
      .map((candidate) => ({ nodeName: candidate.node.name, ...costOf(candidate) }))
      .filter((other) => isSameCost(other, costOf(best!)));
    leftOver.set(pod.shape, alike.reverse());
    return ranked;
  }

  function next(pod: PodInfo, rescue: Rescue): Candidate | undefined {
    const others = leftOver.get(pod.shape) ?? [];
    for (let left = others.length; left > 0; left--) {
      const other = others.pop()!;
      const node = rescue.cluster.node(other.nodeName);
      if (node && rescue.staysRefused(node)) {
        others.unshift(other);
        continue;
      }
      const found = node && selectVictims(pod, node, rescue, budgets());
      if (found && 'victims' in found && found.violations === 0 && isSameCost(costOf(found), other)) return found;
      // Keep the candidate: the refusal may be temporary, for example because of its zone's current skew.
      if (found && !('victims' in found) && !found.isFinal) others.unshift(other);
    }
    return undefined;
  }

  return definePlugin({
    name: 'DefaultPreemption',
    postFilter(pod, rescue): Rescued | undefined {
      const { curable, cluster, nominatedNode } = rescue;
      if (!cluster.hasPodsBelow(pod.priority)) return undefined;
      if (!pod.shape.preempts) return { message: 'preemption: not eligible due to preemptionPolicy=Never.' };
      if (nominatedNode && isMakingRoom(pod, nominatedNode)) {
        return {
          nodeName: nominatedNode.name,
          message: 'preemption: not eligible due to a terminating pod on the nominated node.',
        };
      }
      // Use a cached candidate only if the pod has no nomination. A nominated pod has lost the capacity freed for it,
      // and its old node may still be the cheapest, so it needs a new search.
      const remembered = nominatedNode ? undefined : next(pod, rescue);
      if (remembered) return { nodeName: remembered.node.name, victims: remembered.victims, candidates: [remembered] };
      const nodes = ([] as NodeInfo[]).concat(...curable);
      const reasons: Counts = new Map();
      const candidates = search(pod, nodes, rescue, reasons);
      const [best] = candidates;
      if (best) return { nodeName: best.node.name, victims: best.victims, candidates };
      count(reasons, 'Preemption is not helpful for scheduling', cluster.nodes.length - nodes.length);
      return { message: `preemption: ${formatReasons(cluster.nodes.length, reasons)}` };
    },
  });
}

/** Sorts the candidates by cost, and ties by the evenness of the resulting cluster. */
function rank(pod: PodInfo, candidates: readonly Candidate[], { cluster }: Rescue): Candidate[] {
  const equals: Candidate[][] = [];
  for (const candidate of candidates.toSorted(compareCandidates)) {
    const last = equals.at(-1);
    if (last && compareCandidates(last[0]!, candidate) === 0) last.push(candidate);
    else equals.push([candidate]);
  }
  return equals.flatMap(mostEvenFirst(pod, cluster));
}

/**
 * The number of identical pods that one search serves: one for up to 14 candidates, rising to 100 for 100 candidates.
 * With fewer nodes, each placement changes the ranking more.
 */
const servedBy = (candidates: readonly Candidate[]) => Math.max(1, Math.floor((candidates.length / 10) ** 2));

function isMakingRoom(pod: PodInfo, node: NodeInfo): boolean {
  return node.pods.values().some((other) => other.isEnding && other.priority < pod.priority);
}

function costOf({ violations, highest, victims }: Candidate): Cost {
  return { violations, highest, victimCount: victims.length };
}

function isSameCost(a: Cost, b: Cost): boolean {
  return a.violations === b.violations && a.highest === b.highest && a.victimCount === b.victimCount;
}
