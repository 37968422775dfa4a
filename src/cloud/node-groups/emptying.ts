/**
 * Which nodes can do without their pods: those that give away less than half of what they have, and whose pods have room on others. What must not be moved
 * stays where it is, and its node with it. Pure, but that others have their turn in between.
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

/** Of the cpu or the memory, whichever is more: pods of a node below it may be moved. */
const littleUse = 0.5;
/** The cluster autoscaler's, for pods and nodes. */
const safeToEvict = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const scaleDownDisabled = 'cluster-autoscaler.kubernetes.io/scale-down-disabled';
/** A new pod that is not ready by then will not be. */
const startMs = 2 * 60_000;

/** On the node, and not there whatever happens. */
export function movable(pods: readonly Pod[]): Pod[] {
  return pods.filter((pod) => !isFinished(pod) && !isOfNode(pod));
}

/** The part of the node that its pods have asked for. Those of DaemonSets do not count: they are on every node. */
export function useOf({ status }: Node, pods: readonly Pod[]): number {
  const all = toResources(status?.allocatable as Record<string, string> | undefined);
  const requests = movable(pods).map(({ spec }) => podRequests(spec!));
  const part = (resource: string) =>
    requests.reduce((sum, one) => sum + (one.get(resource) ?? 0), 0) / (all.get(resource) || Number.POSITIVE_INFINITY);
  return Math.max(part('cpu'), part('memory'));
}

export const isLittleUsed = (node: Node, pods: readonly Pod[]): boolean => useOf(node, pods) < littleUse;

/** It stays, whatever is on it: somebody wants that, or a master runs on the machine. `masters`: addresses. */
export function isKept({ metadata, status }: Node, masters: ReadonlySet<string>): boolean {
  const isMaster = status?.addresses?.some(({ address }) => masters.has(address)) ?? false;
  return isMaster || metadata?.annotations?.[scaleDownDisabled] === 'true';
}

export interface Candidate {
  readonly node: Node;
  readonly group: string;
  /** It is being emptied already. */
  readonly hasBegun: boolean;
}

export interface Emptying {
  readonly nodes: readonly Node[];
  /** Why the others stay. */
  readonly stays: ReadonlyMap<Node, string>;
}

/** `spare`: how many machines each group can do without. */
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
  // They come first: what they need is not free.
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
      stays.set(node, `pod ${stuck.key} has no place elsewhere: ${why}`);
    }
  }
  return { nodes, stays };
}

export const leastSize = (group: string): string => `${group} has no more machines than it must have`;

/** What speaks against moving the pod; undefined: nothing. */
function holds(pod: Pod, budgets: readonly PodDisruptionBudget[], hasBegun: boolean): string | undefined {
  if (isDeleting(pod)) return undefined;
  const key = podKey(pod);
  const wish = pod.metadata?.annotations?.[safeToEvict];
  if (wish === 'false') return `pod ${key} is not to be moved (${safeToEvict})`;
  if (!controllerOf(pod) && wish !== 'true') return `pod ${key} has no controller that would make it anew`;
  const its = budgetsOf(pod, budgets);
  if (its.length > 1) return `pod ${key} has more than one PodDisruptionBudget`;
  const [budget] = its;
  if (!budget || hasBegun || (budget.status?.disruptionsAllowed ?? 0) > 0) return undefined;
  return `PodDisruptionBudget ${budget.metadata!.name} does not let pod ${key} go`;
}

function budgetsOf({ metadata }: Pod, budgets: readonly PodDisruptionBudget[]): PodDisruptionBudget[] {
  return budgets.filter(
    (one) => one.metadata?.namespace === metadata?.namespace && selectorMatches(one.spec?.selector, metadata?.labels),
  );
}

/**
 * Who leaves these nodes now: as many as their budget spares, and without a budget one of each controller at a time, the next when its new pod is ready.
 * The API has the last word.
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
