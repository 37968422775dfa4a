/**
 * Selects the nodes to drain: those with less than half of their resources requested, whose pods fit on other nodes. A
 * node is not drained if one of its pods must not be moved. Pure, except that it yields to the event loop.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { podRequests, toResources } from '../../api/meta/pod-resources.ts';
import { controllerOf, isDeleting } from '../../controllers/shared/owners.ts';
import { isFinished, isReady } from '../../controllers/shared/pods.ts';
import type { Slices } from '../../lib/async/time-slices.ts';
import { podKey } from '../../scheduler/pod-info.ts';
import { Forecast, type Surroundings } from './forecast.ts';
import { isOfNode, waitsForRoom } from './pods.ts';

/** A node is underutilized if less than this fraction of both its CPU and its memory is requested. */
const littleUse = 0.5;
/** The cluster autoscaler's annotations for pods and nodes. */
const safeToEvict = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const scaleDownDisabled = 'cluster-autoscaler.kubernetes.io/scale-down-disabled';
/** A scheduled pod that is not ready this long after its creation no longer counts as starting. */
const startMs = 2 * 60_000;

/** Returns the pods that a drain must move: not finished, and not tied to the node like DaemonSet pods. */
export function movable(pods: readonly Pod[]): Pod[] {
  return pods.filter((pod) => !isFinished(pod) && !isOfNode(pod));
}

/**
 * Returns the requested fraction of the node's CPU or memory, whichever is greater. Only {@link movable} pods count.
 */
export function useOf({ status }: Node, pods: readonly Pod[]): number {
  const all = toResources(status?.allocatable as Record<string, string> | undefined);
  const requests = movable(pods).map(({ spec }) => podRequests(spec!));
  const part = (resource: string) =>
    requests.reduce((sum, one) => sum + (one.get(resource) ?? 0), 0) / (all.get(resource) || Number.POSITIVE_INFINITY);
  return Math.max(part('cpu'), part('memory'));
}

export const isLittleUsed = (node: Node, pods: readonly Pod[]): boolean => useOf(node, pods) < littleUse;

/**
 * Whether the node must never be removed, because it hosts a master or is annotated with `scale-down-disabled`.
 * `masters` holds the masters' addresses.
 */
export function isKept({ metadata, status }: Node, masters: ReadonlySet<string>): boolean {
  const isMaster = status?.addresses?.some(({ address }) => masters.has(address)) ?? false;
  return isMaster || metadata?.annotations?.[scaleDownDisabled] === 'true';
}

export interface Candidate {
  readonly node: Node;
  readonly group: string;
  /** Whether the node is already being drained. */
  readonly hasBegun: boolean;
}

export interface Emptying {
  readonly nodes: readonly Node[];
  /** For each candidate that is not drained, the reason. */
  readonly stays: ReadonlyMap<Node, string>;
}

/** Selects the candidates to drain. `spare` is the number of machines that each group may lose. */
export async function planEmptying(
  candidates: readonly Candidate[],
  spare: ReadonlyMap<string, number>,
  surroundings: Surroundings & { readonly budgets: readonly PodDisruptionBudget[] },
  slices: Slices,
): Promise<Emptying> {
  const nodes: Node[] = [];
  const stays = new Map<Node, string>();
  const byNode = Map.groupBy(surroundings.pods, ({ spec }) => spec?.nodeName ?? '');
  const podsOf = ({ metadata }: Node) => movable(byNode.get(metadata!.name!) ?? []);
  const mobile = new Set(movable(surroundings.pods).map(podKey));
  const hopeful = candidates.filter(({ node, hasBegun }) => {
    const why = podsOf(node).map((pod) => holds(pod, surroundings.budgets, hasBegun));
    const first = why.find((one) => one !== undefined);
    if (first !== undefined) stays.set(node, first);
    return first === undefined;
  });
  if (hopeful.length === 0) return { nodes, stays };
  const uses = new Map(hopeful.map(({ node, hasBegun }) => [node, hasBegun ? -1 : useOf(node, podsOf(node))]));
  hopeful.sort((a, b) => uses.get(a.node)! - uses.get(b.node)!);
  const forecast = await Forecast.of([], surroundings, slices);
  // Place pending pods first, so that the capacity they need does not count as free.
  forecast.wait(surroundings.pods.filter(waitsForRoom));
  await forecast.place();
  const left = new Map(spare);
  for (const { node, group } of hopeful) {
    if ((left.get(group) ?? 0) <= 0) {
      stays.set(node, leastSize(group));
      continue;
    }
    const pods = forecast.podsOn(node.metadata!.name!).filter(({ key }) => mobile.has(key));
    forecast.close(node);
    const { stuck, why } = await forecast.move(pods);
    if (!stuck) {
      nodes.push(node);
      left.set(group, left.get(group)! - 1);
    } else {
      forecast.reopen(node);
      stays.set(node, `pod ${stuck.key} fits on no other node: ${why}`);
    }
  }
  return { nodes, stays };
}

export const leastSize = (group: string): string => `node group ${group} would fall below its minimum size`;

/** Returns the reason why the pod cannot be moved, or undefined if it can. */
function holds(pod: Pod, budgets: readonly PodDisruptionBudget[], hasBegun: boolean): string | undefined {
  if (isDeleting(pod)) return undefined;
  const key = podKey(pod);
  const wish = pod.metadata?.annotations?.[safeToEvict];
  if (wish === 'false') return `pod ${key} must not be evicted (${safeToEvict} is "false")`;
  if (!controllerOf(pod) && wish !== 'true') return `pod ${key} has no controller that would recreate it`;
  const its = budgetsOf(pod, budgets);
  if (its.length > 1) return `pod ${key} has more than one PodDisruptionBudget`;
  const [budget] = its;
  if (!budget || hasBegun || (budget.status?.disruptionsAllowed ?? 0) > 0) return undefined;
  return `PodDisruptionBudget ${budget.metadata!.name} does not allow evicting pod ${key}`;
}

function budgetsOf({ metadata }: Pod, budgets: readonly PodDisruptionBudget[]): PodDisruptionBudget[] {
  return budgets.filter(
    (one) => one.metadata?.namespace === metadata?.namespace && selectorMatches(one.spec?.selector, metadata?.labels),
  );
}

/**
 * Returns the pods to evict from these nodes next: as many as their disruption budget allows. Without a budget, one pod
 * per controller is chosen, and none while another pod of that controller, such as a replacement, is starting. The
 * eviction API may still refuse.
 */
export function nextToLeave(
  nodes: readonly Node[],
  pods: readonly Pod[],
  budgets: readonly PodDisruptionBudget[],
  nowMs: number,
): Pod[] {
  const names = new Set(nodes.map(({ metadata }) => metadata!.name!));
  const left = new Map<unknown, number>();
  const isYoung = ({ metadata }: Pod) => nowMs - Date.parse(metadata?.creationTimestamp ?? '') < startMs;
  const isStarting = (pod: Pod) => !isDeleting(pod) && !isReady(pod) && (!pod.spec?.nodeName || isYoung(pod));
  const busy = new Set(pods.filter(isStarting).map((pod) => controllerOf(pod)?.uid));
  return movable(pods).filter((pod) => {
    if (!names.has(pod.spec?.nodeName ?? '') || isDeleting(pod)) return false;
    const [budget] = budgetsOf(pod, budgets);
    const owner = controllerOf(pod)?.uid;
    const spender = budget ?? owner ?? pod;
    const spare = left.get(spender) ?? (budget ? (budget.status?.disruptionsAllowed ?? 0) : busy.has(owner) ? 0 : 1);
    left.set(spender, spare - 1);
    return spare > 0;
  });
}
