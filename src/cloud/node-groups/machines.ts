/** Models the nodes of a node group: their current state, their expected state, and the next node to join. Pure. */
import type { Node, Taint } from '../../api/generated/types/core-v1.ts';
import { leavingTaint } from '../leaving-taint.ts';
import type { NodeGroup } from '../provider.ts';

/** A machine that has not joined after this time counts as lost. */
export const joinMs = 15 * 60_000;
/** Matches the taints that Kubernetes manages itself, such as those for node conditions and for cordoned nodes. */
const conditionTaint = /^node\.(cloudprovider\.)?kubernetes\.io\//;

export const isLeaving = ({ spec }: Node): boolean =>
  spec?.taints?.some(({ key }) => key === leavingTaint.key) ?? false;

export function reopened(node: Node): Node {
  const taints = (node.spec?.taints ?? []).filter(({ key }) => key !== leavingTaint.key);
  return { ...node, spec: { ...node.spec, taints } };
}

export function joinedOf({ providerIds }: NodeGroup, nodes: readonly Node[]): Node[] {
  const ids = new Set(providerIds);
  return nodes.filter(({ spec }) => spec?.providerID !== undefined && ids.has(spec.providerID));
}

/**
 * Whether the node joined recently and may not have reported all its resources yet. A node whose agent has gone silent
 * does not count.
 */
export function isStarting(node: Node, nowMs: number): boolean {
  return nowMs - Date.parse(node.metadata?.creationTimestamp ?? '') < joinMs && !isSilent(node);
}

/**
 * Returns the node in its expected steady state, without the taint of a pending removal. A node that has just joined is
 * tainted until its agent, cloud, network and drivers are ready, and may not report its devices yet.
 */
export function asExpected(node: Node, group: NodeGroup, nowMs: number): Node {
  const { metadata, spec, status } = reopened(node);
  if (!isStarting(node, nowMs)) return { metadata, spec, status };
  const taints = spec?.taints?.filter(({ key }) => group.taints.some((one) => one.key === key)) ?? [];
  const allocatable: Record<string, string> = { ...(status?.allocatable as Record<string, string> | undefined) };
  for (const [name, amount] of Object.entries(group.allocatable))
    if ((allocatable[name] ?? '0') === '0') allocatable[name] = amount;
  return { metadata, spec: { ...spec, taints }, status: { ...status, allocatable } };
}

/**
 * Predicts the Node of the group's next machine from the newest ready one. The provider's description is used only
 * until such a node exists, so a wrong description wastes one machine instead of growing the group to its maximum.
 */
export function nextNode(group: NodeGroup, nodes: readonly Node[], name: string, nowMs: number): Node {
  const joined = joinedOf(group, nodes).filter(isReady);
  const createdAt = ({ metadata }: Node) => String(metadata?.creationTimestamp ?? '');
  const [newest] = joined.sort((a, b) => (createdAt(a) > createdAt(b) ? -1 : 1));
  const hostname = { 'kubernetes.io/hostname': name };
  if (!newest) {
    const { labels, taints, allocatable } = group;
    return {
      metadata: { name, labels: { ...labels, ...hostname } },
      spec: { taints: taints.map(({ key, value, effect }) => ({ key, value, effect })) },
      status: { allocatable: { ...allocatable } },
    };
  }
  const { metadata, spec, status } = asExpected(newest, group, nowMs);
  // Keep only the taints that all ready nodes of the group share, because an operator may have tainted a single node.
  // Taints that Kubernetes manages are dropped too.
  const isCommon = (taint: Taint) =>
    !conditionTaint.test(taint.key) && joined.every((one) => one.spec?.taints?.some(({ key }) => key === taint.key));
  return {
    metadata: { name, labels: { ...metadata?.labels, ...hostname } },
    spec: { taints: (spec?.taints ?? []).filter(isCommon) },
    status: { allocatable: status?.allocatable },
  };
}

const readiness = ({ status }: Node) => status?.conditions?.find(({ type }) => type === 'Ready')?.status;

export const isReady = (node: Node): boolean => readiness(node) === 'True';

/** Whether the node's agent has stopped reporting. */
export const isSilent = (node: Node): boolean => readiness(node) === 'Unknown';
