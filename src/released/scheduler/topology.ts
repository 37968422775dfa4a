/** Filters that compare topology domains. Each returns the `candidates` that pass; `nodes` are all nodes. Pure. */
import type { PodAffinityTerm } from '../../api/generated/types/core-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { nodeAffinity } from './node-plugins.ts';
import type { FlatNode, FlatPod } from './types.ts';

export function withinSkew(pod: FlatPod, candidates: readonly FlatNode[], nodes: readonly FlatNode[]): FlatNode[] {
  let fitting = [...candidates];
  for (const constraint of pod.topologySpread) {
    if (constraint.whenUnsatisfiable !== 'DoNotSchedule') continue;
    const counts = new Map<string, number>();
    for (const node of nodes) {
      if (nodeAffinity.filter(pod, node) !== undefined) continue;
      const domain = node.labels[constraint.topologyKey];
      if (domain === undefined) continue;
      let count = counts.get(domain) ?? 0;
      for (const other of node.pods.values()) {
        if (other.namespace === pod.namespace && selectorMatches(constraint.labelSelector, other.labels)) count++;
      }
      counts.set(domain, count);
    }
    const emptiest = Math.min(...counts.values());
    fitting = fitting.filter((node) => {
      const domain = node.labels[constraint.topologyKey];
      return domain !== undefined && (counts.get(domain) ?? 0) + 1 - emptiest <= constraint.maxSkew;
    });
  }
  return fitting;
}

export function withinPodAffinity(
  pod: FlatPod,
  candidates: readonly FlatNode[],
  nodes: readonly FlatNode[],
): FlatNode[] {
  const wanted = pod.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const shunned = antiTerms(pod);
  const keptAway = shunnedByOthers(pod, nodes);
  if (wanted.length === 0 && shunned.length === 0 && keptAway.size === 0) return [...candidates];
  const near = wanted.map((term) => ({ term, domains: domainsWith(term, pod, nodes) }));
  const far = shunned.map((term) => ({ term, domains: domainsWith(term, pod, nodes) }));
  return candidates.filter((node) => {
    const domainOf = (term: PodAffinityTerm) => node.labels[term.topologyKey];
    const isNear = near.every(({ term, domains }) => {
      const domain = domainOf(term);
      if (domain === undefined) return false;
      // The first pod of a group that attracts itself may go anywhere.
      return domains.has(domain) || (domains.size === 0 && matches(term, pod, pod));
    });
    const isFar = far.every(({ term, domains }) => !domains.has(domainOf(term) ?? ''));
    return isNear && isFar && ![...keptAway].some((place) => hasLabel(node, place));
  });
}

function antiTerms(pod: FlatPod): readonly PodAffinityTerm[] {
  return pod.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
}

function domainsWith(term: PodAffinityTerm, owner: FlatPod, nodes: readonly FlatNode[]): Set<string> {
  const domains = new Set<string>();
  for (const node of nodes) {
    const domain = node.labels[term.topologyKey];
    if (domain === undefined || domains.has(domain)) continue;
    for (const other of node.pods.values()) {
      if (!matches(term, owner, other)) continue;
      domains.add(domain);
      break;
    }
  }
  return domains;
}

function shunnedByOthers(pod: FlatPod, nodes: readonly FlatNode[]): Set<string> {
  const places = new Set<string>();
  for (const node of nodes) {
    for (const other of node.antiAffinePods.values()) {
      for (const term of antiTerms(other)) {
        const domain = node.labels[term.topologyKey];
        if (domain !== undefined && matches(term, other, pod)) places.add(`${term.topologyKey}=${domain}`);
      }
    }
  }
  return places;
}

function hasLabel(node: FlatNode, place: string): boolean {
  const [key, value] = place.split('=', 2) as [string, string];
  return node.labels[key] === value;
}

function matches(term: PodAffinityTerm, owner: FlatPod, other: FlatPod): boolean {
  const named = term.namespaces ?? [];
  const isAll = term.namespaceSelector !== undefined && Object.keys(term.namespaceSelector).length === 0;
  const inNamespace =
    isAll || (named.length > 0 ? named.includes(other.namespace) : other.namespace === owner.namespace);
  return inNamespace && selectorMatches(term.labelSelector, other.labels);
}
