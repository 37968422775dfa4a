/**
 * Topology spread constraints (Kubernetes API, `TopologySpreadConstraint`) limit how many more matching pods a domain
 * may hold than the emptiest one. `DoNotSchedule` filters and `ScheduleAnyway` scores. A pod without constraints gets
 * the defaults if it has a controller or a Service selects it.
 */
import type { ClusterView } from '../../cluster/cluster.ts';
import { type PodMatcher, podsOfOwner } from '../../cluster/matcher.ts';
import type { DomainCounts, NodeRule } from '../../cluster/topology.ts';
import { definePlugin, finalRefusal, maxScore, type Plugin, refusal } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo, PodShape, SpreadConstraint } from '../../types.ts';
import { wantsNode } from '../node-affinity/index.ts';
import { toleratesNode } from '../taint-toleration/index.ts';

const tooMany = refusal("node(s) didn't match pod topology spread constraints");
const noDomain = finalRefusal("node(s) didn't match pod topology spread constraints (missing required label)");

export type DefaultConstraint = Pick<SpreadConstraint, 'topologyKey' | 'maxSkew'> & { readonly isHard?: boolean };

/** The constraints of the `System` defaulting type, which apply unless the profile lists its own. */
export const systemDefaults: readonly DefaultConstraint[] = [
  { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 3 },
  { topologyKey: 'kubernetes.io/hostname', maxSkew: 5 },
];

interface Counted {
  readonly constraint: SpreadConstraint;
  readonly counts: DomainCounts;
}

interface Scored extends Counted {
  /**
   * The constraint's weight in the score. It grows with the number of domains, because a label with many values has
   * fewer pods per domain.
   */
  readonly weight: number;
}

interface ScoreState {
  readonly constraints: readonly Scored[];
  /** Whether a node must have all topology labels to be scored. */
  readonly needsAll: boolean;
}

/** The temporary score of a node that lacks a required topology label. `normalize` turns it into 0. */
const outside = -1;

/**
 * Creates the PodTopologySpread plugin. `defaults` apply to pods without constraints of their own, and spread the pods
 * of the same controller or the same Services.
 */
export function podTopologySpread(defaults: readonly DefaultConstraint[] = systemDefaults): Plugin {
  const isSystem = defaults === systemDefaults;
  const hardDefaults = defaults.filter(({ isHard }) => isHard);
  const softDefaults = defaults.filter(({ isHard }) => !isHard);
  return definePlugin<readonly Counted[], ScoreState>({
    name: 'PodTopologySpread',
    preFilter(pod, cluster) {
      const constraints = constraintsOf(pod, pod.shape.hardSpread, hardDefaults, cluster);
      return constraints.length > 0 ? { state: counted(pod, constraints, cluster, true) } : 'skip';
    },
    filter(_pod, node, constraints) {
      for (const { constraint, counts } of constraints) {
        if (!counts.has(node)) return noDomain;
        const least = counts.topology.size < constraint.minDomains ? 0 : counts.least;
        const after = counts.at(node) + (constraint.matchesItself ? 1 : 0);
        if (after - least > constraint.maxSkew) return tooMany;
      }
      return undefined;
    },
    preScore(pod, nodes, cluster) {
      const constraints = constraintsOf(pod, pod.shape.softSpread, softDefaults, cluster);
      if (constraints.length === 0) return undefined;
      const needsAll = hasOwn(pod) || !isSystem;
      const scored = counted(pod, constraints, cluster, needsAll).map((one) => ({
        ...one,
        weight: Math.log(domainsAmong(nodes, one) + 2),
      }));
      return { constraints: scored, needsAll };
    },
    score(_pod, node, { constraints, needsAll }) {
      let score = 0;
      for (const { constraint, counts, weight } of constraints) {
        if (counts.has(node)) score += counts.at(node) * weight + constraint.maxSkew - 1;
        else if (needsAll) return outside;
      }
      return Math.round(score);
    },
    normalize(scores) {
      let least = Number.POSITIVE_INFINITY;
      let most = 0;
      for (const score of scores) {
        if (score === outside) continue;
        least = Math.min(least, score);
        most = Math.max(most, score);
      }
      for (let i = 0; i < scores.length; i++) {
        const score = scores[i]!;
        if (score === outside) scores[i] = 0;
        else scores[i] = most === 0 ? maxScore : (maxScore * (most + least - score)) / most;
      }
    },
    curedBy: ['node-changed', 'node-gone', 'pod-placed', 'pod-gone'],
    mayCure(event, { shape: { namespace, hardSpread } }) {
      if (!('pod' in event)) return true;
      if (hardSpread.length === 0) return event.pod.namespace === namespace;
      return hardSpread.some(({ matcher }) => matcher.matches(event.pod.shape, () => undefined));
    },
  });
}

/** Counts the domains among the fitting nodes, so that a full zone does not count. */
function domainsAmong(nodes: readonly NodeInfo[], { constraint: { topologyKey }, counts }: Counted): number {
  const most = Math.min(counts.topology.size, nodes.length);
  if (topologyKey === 'kubernetes.io/hostname') return most;
  const domains = new Set<string | undefined>();
  for (const node of nodes) if (counts.has(node) && domains.add(node.labels[topologyKey]).size === most) break;
  return domains.size;
}

const hasOwn = ({ shape }: PodInfo) => shape.hardSpread.length + shape.softSpread.length > 0;

/**
 * Returns the pods that the default constraints spread. As in Kubernetes, these are the other replicas of the pod's
 * ReplicaSet, StatefulSet or ReplicationController or, without such an owner, the pods of the same Services. Unlike in
 * Kubernetes, a pod that no Service selects is spread with the other pods of its controller, whatever the controller's
 * kind.
 */
function alike(shape: PodShape, cluster: ClusterView): PodMatcher | undefined {
  const { ownerUid, isReplica } = shape;
  const bySelection = isReplica ? undefined : cluster.alikeByServices(shape);
  return bySelection ?? (ownerUid === undefined ? undefined : podsOfOwner(ownerUid));
}

function constraintsOf(
  pod: PodInfo,
  own: readonly SpreadConstraint[],
  defaults: readonly DefaultConstraint[],
  cluster: ClusterView,
): readonly SpreadConstraint[] {
  if (hasOwn(pod) || defaults.length === 0) return own;
  const matcher = alike(pod.shape, cluster);
  if (!matcher) return own;
  return defaults.map(({ topologyKey, maxSkew }) => ({
    matcher,
    matchesItself: true,
    topologyKey,
    maxSkew,
    minDomains: 1,
    honorsAffinity: true,
    honorsTaints: false,
  }));
}

function counted(
  pod: PodInfo,
  constraints: readonly SpreadConstraint[],
  cluster: ClusterView,
  needsAll: boolean,
): Counted[] {
  const keys = needsAll && constraints.length > 1 ? constraints.map(({ topologyKey }) => topologyKey) : [];
  return constraints.map((constraint) => {
    const topology = cluster.topology(constraint.topologyKey, ruleOf(pod, constraint, keys));
    return { constraint, counts: cluster.count(constraint.matcher).within(topology) };
  });
}

/**
 * Returns the rule for the nodes that count: those with every label in `keys` and, if the constraint's policies say so,
 * matching the pod's affinity and tolerations. Undefined selects all nodes.
 */
function ruleOf(pod: PodInfo, constraint: SpreadConstraint, keys: readonly string[]): NodeRule | undefined {
  const { shape } = pod;
  const honorsAffinity = constraint.honorsAffinity && (shape.nodeSelector.length > 0 || shape.requiredNodes);
  const { honorsTaints } = constraint;
  if (!honorsAffinity && !honorsTaints && keys.length === 0) return undefined;
  return {
    id: [...keys, honorsAffinity ? shape.nodesId : '', honorsTaints ? shape.tolerationsId : ''].join('\n'),
    includes: (node) =>
      keys.every((key) => node.labels[key] !== undefined) &&
      (!honorsAffinity || wantsNode(shape, node)) &&
      (!honorsTaints || toleratesNode(pod, node)),
  };
}
