/** Selects the victims on a node, and compares nodes by the cost of their victims. */
import { type LabelRequirements, matchesLabels } from '../../../api/meta/label-selector.ts';
import { sortFew } from '../../../lib/sort-few.ts';
import type { Refusal, Rescue } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';

/** The parts of a PodDisruptionBudget that preemption reads. */
export interface Budget {
  readonly namespace: string;
  readonly selector: LabelRequirements | undefined;
  readonly disruptionsAllowed: number;
  /** The names of the pods whose eviction the budget has already counted. */
  readonly disruptedPods: ReadonlySet<string>;
}

export interface Candidate {
  readonly node: NodeInfo;
  /** The pods to preempt, most important first. */
  readonly victims: readonly PodInfo[];
  /** The number of victims that would violate a disruption budget. */
  readonly violations: number;
  /** The highest priority among the victims, or -Infinity if there are none. */
  readonly highest: number;
}

const nobody: ReadonlySet<PodInfo> = new Set();

/**
 * Selects the victims on a node by hypothetically removing all pods of lower priority, then adding back as many as
 * possible: first those protected by a budget, then in order of importance. Returns a refusal if the pod does not fit
 * even with all of them removed.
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
 * Negative if `a` is cheaper. In order, it prefers fewer budget violations, a lower highest priority, a lower sum of
 * priorities, fewer victims, and victims that started later.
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

/** Sorts by descending priority, then by earlier start. */
function compareImportance(a: PodInfo, b: PodInfo): number {
  return b.priority - a.priority || a.startedAtMs - b.startedAtMs;
}

/**
 * Returns the sum of the victims' priorities, each offset by 2^31 so that a victim with a negative priority does not
 * lower the cost.
 */
const importance = ({ victims }: Candidate) => victims.reduce((sum, { priority }) => sum + priority + 2 ** 31, 0);

/** Returns the earliest start among the highest-priority victims. */
const firstStart = ({ victims, highest }: Candidate) =>
  victims.reduce(
    (first, { priority, startedAtMs }) => (priority === highest ? Math.min(first, startedAtMs) : first),
    Number.MAX_SAFE_INTEGER,
  );

/** Returns the pods whose eviction would violate a budget, assuming that the pods before them are evicted. */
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
