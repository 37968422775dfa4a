/**
 * Required and preferred pod affinity and anti-affinity (Kubernetes API, `PodAffinityTerm`). A term applies to topology
 * domains: nodes with the same value of a label. The terms of placed pods apply to the new pod too: their required
 * anti-affinity filters nodes, and their other terms affect the score.
 */
import type { ClusterView } from '../../cluster/cluster.ts';
import { matchingAll } from '../../cluster/matcher.ts';
import type { DomainCounts, PodCount } from '../../cluster/topology.ts';
import { definePlugin, finalRefusal, maxScore, type Plugin, refusal } from '../../framework/plugin.ts';
import type { PodShape } from '../../types.ts';

const alone = finalRefusal("node(s) didn't match pod affinity rules");
const tooNear = refusal("node(s) didn't match pod anti-affinity rules");
const keptAway = refusal("node(s) didn't satisfy existing pods anti-affinity rules");

interface Rules {
  /** The counts of pods that match all required affinity terms, in each term's topology. */
  readonly near: readonly DomainCounts[];
  readonly matchesItself: boolean;
  readonly far: readonly DomainCounts[];
  /** The counts of pods whose anti-affinity matches this pod. */
  readonly repelling: readonly DomainCounts[];
}

interface Wish {
  readonly weight: number;
  readonly counts: DomainCounts;
}

export interface InterPodAffinityOptions {
  /** The weight with which a placed pod's required affinity to the new pod is scored; default 1. */
  readonly hardPodAffinityWeight?: number | undefined;
  /** If true, a pod without preferred terms is not scored by the terms of other pods. */
  readonly ignorePreferredTermsOfExistingPods?: boolean | undefined;
}

export const interPodAffinity = (options: InterPodAffinityOptions = {}): Plugin =>
  definePlugin<Rules, readonly Wish[]>({
    name: 'InterPodAffinity',
    preFilter({ shape }, cluster) {
      const repelling = cluster.repelling(shape);
      if (shape.affinity.length + shape.antiAffinity.length + repelling.length === 0) return 'skip';
      const far = shape.antiAffinity.map(({ matcher, topologyKey }) =>
        cluster.count(matcher).within(cluster.topology(topologyKey)),
      );
      const state = {
        ...nearOf(shape, cluster),
        far,
        repelling: repelling.map(({ owners, topologyKey }) => owners.within(cluster.topology(topologyKey))),
      };
      return { state };
    },
    filter(_pod, node, { near, matchesItself, far, repelling }) {
      if (near.length > 0) {
        if (!near.every((counts) => counts.has(node))) return alone;
        // The first pod of a group with affinity to itself has no pod to join yet.
        const isFirst = matchesItself && near.every((counts) => counts.total === 0);
        if (!isFirst && !near.every((counts) => counts.at(node) > 0)) return alone;
      }
      for (const counts of far) if (counts.at(node) > 0) return tooNear;
      for (const counts of repelling) if (counts.at(node) > 0) return keptAway;
      return undefined;
    },
    preScore: ({ shape }, _nodes, cluster) => wishesOf(shape, cluster, options),
    score: (_pod, node, wishes) => wishes.reduce((sum, { weight, counts }) => sum + weight * counts.at(node), 0),
    normalize(scores) {
      let lowest = Number.POSITIVE_INFINITY;
      let highest = Number.NEGATIVE_INFINITY;
      for (const score of scores) {
        lowest = Math.min(lowest, score);
        highest = Math.max(highest, score);
      }
      const range = highest - lowest;
      for (let i = 0; i < scores.length; i++) scores[i] = range > 0 ? (maxScore * (scores[i]! - lowest)) / range : 0;
    },
    curedBy: ['node-changed', 'node-gone', 'pod-placed', 'pod-gone', 'namespace-changed'],
    mayCure(event, { shape }) {
      if (event.type !== 'pod-placed' && event.type !== 'pod-gone') return true;
      const other = event.pod.shape;
      const means = (terms: PodShape['affinity'], pod: PodShape) =>
        terms.some(({ matcher }) => matcher.asksNamespaces || matcher.matches(pod, () => undefined));
      if (event.type === 'pod-placed') return means(shape.affinity, other);
      return means(shape.antiAffinity, other) || means(other.antiAffinity, shape);
    },
  });

/**
 * Returns the weighted terms to score. Returns undefined if no term with a weight counts any pod, or if
 * `ignorePreferredTermsOfExistingPods` applies.
 */
function wishesOf(
  shape: PodShape,
  cluster: ClusterView,
  { hardPodAffinityWeight = 1, ignorePreferredTermsOfExistingPods }: InterPodAffinityOptions,
): Wish[] | undefined {
  if (ignorePreferredTermsOfExistingPods && shape.preferredAffinity.length === 0) return undefined;
  const wish = (pods: PodCount, topologyKey: string, weight: number): Wish => ({
    weight,
    counts: pods.within(cluster.topology(topologyKey)),
  });
  const wishes = [
    ...shape.preferredAffinity.map(({ matcher, topologyKey, weight }) =>
      wish(cluster.count(matcher), topologyKey, weight),
    ),
    ...cluster.attracting(shape).map(({ owners, topologyKey, weight }) => wish(owners, topologyKey, weight)),
    ...cluster.needing(shape).map(({ owners, topologyKey }) => wish(owners, topologyKey, hardPodAffinityWeight)),
  ].filter(({ counts, weight }) => counts.total > 0 && weight !== 0);
  return wishes.length > 0 ? wishes : undefined;
}

function nearOf(shape: PodShape, cluster: ClusterView): Pick<Rules, 'near' | 'matchesItself'> {
  const { affinity } = shape;
  if (affinity.length === 0) return { near: [], matchesItself: false };
  const matcher = matchingAll(affinity.map((term) => term.matcher));
  const count = cluster.count(matcher);
  return {
    near: affinity.map(({ topologyKey }) => count.within(cluster.topology(topologyKey))),
    matchesItself: matcher.matches(shape, cluster.namespaceLabels),
  };
}
