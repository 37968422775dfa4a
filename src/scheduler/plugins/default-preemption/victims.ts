/** Which pods would have to leave a node, and which node's loss is the least. */
import { type LabelRequirements, matchesLabels } from '../../../api/meta/label-selector.ts';
import { sortFew } from '../../../lib/sort-few.ts';
import type { Refusal, Rescue } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';

/** A PodDisruptionBudget. */
export interface Budget {
  readonly namespace: string;
  readonly selector: LabelRequirements | undefined;
  readonly disruptionsAllowed: number;
  /** Names of pods whose eviction is counted already. */
  readonly disruptedPods: ReadonlySet<string>;
}

export interface Candidate {
  readonly node: NodeInfo;
  /** Most important first. */
  readonly victims: readonly PodInfo[];
  /** How many of them no budget allows. */
  readonly violations: number;
  /** Priority of the first. */
  readonly highest: number;
}

const nobody: ReadonlySet<PodInfo> = new Set();

/**
 * First all pods of lower priority are gone; then as many as possible come back, those first that no budget allows to
 * go, then the most important ones. A refusal: the pod would not fit even so.
 */
export function selectVictims(
  pod: PodInfo,
  node: NodeInfo,
  { cluster, refusalOf }: Rescue,
  budgets: readonly Budget[],
): Candidate | Refusal {
  const lower: PodInfo[] = [];
  for (const other of node.pods.values()) if (other.priority < pod.priority) lower.push(other);
  sortFew(lower, compareImportance);
  return cluster.whatIf(node, ({ remove, add }) => {
    for (const other of lower) remove(other);
    const refusal = refusalOf(pod, node);
    if (refusal) return refusal;
    const guarded = budgets.length > 0 ? guardedPods(lower, budgets) : nobody;
    const victims: PodInfo[] = [];
    let violations = 0;
    for (const other of guarded.size > 0 ? [...guarded, ...lower.filter((one) => !guarded.has(one))] : lower) {
      add(other);
      if (!refusalOf(pod, node)) continue;
      remove(other);
      victims.push(other);
      if (guarded.has(other)) violations++;
    }
    if (violations > 0) victims.sort(compareImportance);
    return { node, victims, violations, highest: victims[0]?.priority ?? Number.NEGATIVE_INFINITY };
  });
}

/**
 * Negative if `a` loses less: fewer violated budgets, less important pods, fewer of them, pods that have run for a
 * shorter time.
 */
export function compareCandidates(a: Candidate, b: Candidate): number {
  return (
    a.violations - b.violations ||
    (a.highest === b.highest ? 0 : a.highest - b.highest) ||
    importance(a) - importance(b) ||
    a.victims.length - b.victims.length ||
    firstStart(b) - firstStart(a)
  );
}

/** The higher priority first, then the one that has run longer. */
function compareImportance(a: PodInfo, b: PodInfo): number {
  return b.priority - a.priority || a.startedAtMs - b.startedAtMs;
}

/** Negative priorities count, too: more victims are always worse. */
const importance = ({ victims }: Candidate) => victims.reduce((sum, { priority }) => sum + priority + 2 ** 31, 0);

/** Of the most important victims. */
const firstStart = ({ victims, highest }: Candidate) =>
  victims.reduce(
    (first, { priority, startedAtMs }) => (priority === highest ? Math.min(first, startedAtMs) : first),
    Number.MAX_SAFE_INTEGER,
  );

/** Those whose eviction some budget would not allow, if the ones before them were evicted. */
function guardedPods(pods: readonly PodInfo[], budgets: readonly Budget[]): Set<PodInfo> {
  const allowed = budgets.map(({ disruptionsAllowed }) => disruptionsAllowed);
  const guarded = new Set<PodInfo>();
  for (const pod of pods) {
    for (const [index, { namespace, selector, disruptedPods }] of budgets.entries()) {
      if (namespace !== pod.namespace || !selector || !matchesLabels(selector, pod.shape.labels)) continue;
      if (disruptedPods.has(pod.name)) continue;
      allowed[index]!--;
      if (allowed[index]! < 0) guarded.add(pod);
    }
  }
  return guarded;
}
