/**
 * Limits how fast a target scales, following `spec.behavior` or its defaults (Kubernetes, "Configurable scaling
 * behavior"). Pure: the history is passed in and returned as {@link Past}.
 */
import type { HorizontalPodAutoscaler, HPAScalingRules } from '../../api/generated/types/autoscaling-v2.ts';

export interface Past {
  /** The replica counts that metrics recommended, whether or not they were applied. */
  readonly recommendations: readonly { readonly atMs: number; readonly replicas: number }[];
  /** The applied changes. `by` is negative for a scale-down. */
  readonly changes: readonly { readonly atMs: number; readonly by: number }[];
}

export interface Step {
  readonly minReplicas: number;
  readonly maxReplicas: number;
  readonly current: number;
  /** The replica count that the metrics recommend. */
  readonly wanted: number;
  readonly past: Past;
  readonly nowMs: number;
}

/** The allowed replica count. If it differs from the recommendation, `stabilized` and `limited` give the reason. */
export interface Restrained {
  readonly replicas: number;
  readonly stabilized: Restraint | undefined;
  readonly limited: Restraint | undefined;
}

export interface Restraint {
  readonly reason: string;
  readonly message: string;
}

const scaleDownWindowSeconds = 300;

const stabilizedUp: Restraint = {
  reason: 'ScaleUpStabilized',
  message: 'recent recommendations were lower than current one, applying the lowest recent recommendation',
};
const stabilizedDown: Restraint = {
  reason: 'ScaleDownStabilized',
  message: 'recent recommendations were higher than current one, applying the highest recent recommendation',
};
const limits = {
  ScaleUpLimit: 'the desired replica count is increasing faster than the maximum scale rate',
  TooManyReplicas: 'the desired replica count is more than the maximum replica count',
  ScaleDownLimit: 'the desired replica count is decreasing faster than the maximum scale rate',
  TooFewReplicas: 'the desired replica count is less than the minimum replica count',
} as const;

type Behavior = NonNullable<HorizontalPodAutoscaler['spec']>['behavior'];

export function restrain(behavior: Behavior, step: Step): Restrained {
  const { wanted, current } = step;
  const stable = stabilize(behavior, step);
  const { replicas, limit } = withinLimits(behavior, { ...step, wanted: stable });
  return {
    replicas,
    stabilized: stable === wanted ? undefined : behavior && wanted >= current ? stabilizedUp : stabilizedDown,
    limited: replicas === stable ? undefined : { reason: limit, message: limits[limit] },
  };
}

/**
 * Returns the stabilized replica count. It scales up no further than the lowest recommendation in the scale-up window,
 * and down no further than the highest in the scale-down window. Without `spec.behavior`, it is the highest
 * recommendation of the last five minutes.
 */
function stabilize(behavior: Behavior, { current, wanted, past, nowMs }: Step): number {
  const recent = (seconds: number) =>
    past.recommendations.filter(({ atMs }) => atMs > nowMs - seconds * 1_000).map(({ replicas }) => replicas);
  const highest = Math.max(
    wanted,
    ...recent(behavior?.scaleDown?.stabilizationWindowSeconds ?? scaleDownWindowSeconds),
  );
  if (!behavior) return highest;
  const lowest = Math.min(wanted, ...recent(behavior.scaleUp?.stabilizationWindowSeconds ?? 0));
  return Math.min(highest, Math.max(lowest, current));
}

function withinLimits(
  behavior: Behavior,
  step: Step,
): { readonly replicas: number; readonly limit: keyof typeof limits } {
  const { current, wanted, minReplicas, maxReplicas } = step;
  if (wanted > current) {
    const fastest = behavior ? Math.max(current, fastestUp(behavior.scaleUp, step)) : Math.max(2 * current, 4);
    const limit = fastest < maxReplicas ? 'ScaleUpLimit' : 'TooManyReplicas';
    return { replicas: Math.min(wanted, fastest, maxReplicas), limit };
  }
  const fastest = behavior ? Math.min(current, fastestDown(behavior.scaleDown, step)) : 0;
  const limit = fastest > minReplicas ? 'ScaleDownLimit' : 'TooFewReplicas';
  return { replicas: Math.max(wanted, fastest, minReplicas), limit };
}

function fastestUp(rules: HPAScalingRules | undefined, step: Step): number {
  const { selectPolicy, policies = [] } = rules ?? {};
  if (selectPolicy === 'Disabled') return step.current;
  const sizes = policies.map(({ type, value, periodSeconds }) => {
    const before = sizeBefore(periodSeconds, step);
    // Any percentage of zero replicas is zero, so use a base of at least 1 to allow scaling up from zero.
    return type === 'Pods' ? before + value : Math.ceil((Math.max(1, before) * (100 + value)) / 100);
  });
  return selectPolicy === 'Min' ? Math.min(...sizes) : Math.max(...sizes);
}

function fastestDown(rules: HPAScalingRules | undefined, step: Step): number {
  const { selectPolicy, policies = [] } = rules ?? {};
  if (selectPolicy === 'Disabled') return step.current;
  const sizes = policies.map(({ type, value, periodSeconds }) => {
    const before = sizeBefore(periodSeconds, step);
    return type === 'Pods' ? before - value : Math.floor((before * (100 - value)) / 100);
  });
  return selectPolicy === 'Min' ? Math.max(...sizes) : Math.min(...sizes);
}

/**
 * Returns the replica count `periodSeconds` ago, by undoing the changes that the autoscaler has recorded since then.
 */
function sizeBefore(periodSeconds: number, { current, past, nowMs }: Step): number {
  const since = past.changes.filter(({ atMs }) => atMs > nowMs - periodSeconds * 1_000);
  return since.reduce((size, { by }) => size - by, current);
}

/** Adds to the history and drops entries older than every stabilization window and policy period. */
export function remember(behavior: Behavior, past: Past, added: Partial<Past>, nowMs: number): Past {
  const { scaleUp, scaleDown } = behavior ?? {};
  const windows = [scaleUp, scaleDown].map((rules) => rules?.stabilizationWindowSeconds ?? scaleDownWindowSeconds);
  const periods = [scaleUp, scaleDown].flatMap((rules) => (rules?.policies ?? []).map((one) => one.periodSeconds));
  const within = (seconds: readonly number[]) => {
    const sinceMs = nowMs - Math.max(0, ...seconds) * 1_000;
    return ({ atMs }: { readonly atMs: number }) => atMs > sinceMs;
  };
  return {
    recommendations: [...past.recommendations.filter(within(windows)), ...(added.recommendations ?? [])],
    changes: [...past.changes.filter(within(periods)), ...(added.changes ?? [])],
  };
}
