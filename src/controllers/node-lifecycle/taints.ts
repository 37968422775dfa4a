/** Derives taints from a node's conditions, and computes how long a pod tolerates them. Pure. */
import type { Node, Pod, Taint, Toleration } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';

export const notReadyTaint = 'node.kubernetes.io/not-ready';
export const unreachableTaint = 'node.kubernetes.io/unreachable';
const unschedulableTaint = 'node.kubernetes.io/unschedulable';

/** By condition type, the key of the NoSchedule taint that a node has while that condition is True. */
const pressureTaints: Readonly<Record<string, string>> = {
  MemoryPressure: 'node.kubernetes.io/memory-pressure',
  DiskPressure: 'node.kubernetes.io/disk-pressure',
  PIDPressure: 'node.kubernetes.io/pid-pressure',
  NetworkUnavailable: 'node.kubernetes.io/network-unavailable',
};

const managed = new Set([notReadyTaint, unreachableTaint, unschedulableTaint, ...Object.values(pressureTaints)]);

/** The default toleration that admission adds to pods for not-ready and unreachable nodes. */
const defaultTolerationMs = 300_000;

/** Whether the controller sets this taint. The same key with any other effect belongs to the user. */
function isManaged({ key, effect }: Taint): boolean {
  if (effect === 'NoExecute') return key === notReadyTaint || key === unreachableTaint;
  return effect === 'NoSchedule' && managed.has(key);
}

export function evictsPods({ spec }: Node): boolean {
  return spec?.taints?.some(({ effect }) => effect === 'NoExecute') ?? false;
}

/**
 * Returns the taints that the node should have. Unmanaged taints are kept. Managed taints follow the conditions, and
 * existing ones keep their `timeAdded`.
 */
export function wantedTaints(
  node: Node,
  conditions: readonly { type: string; status: string }[],
  nowMs: number,
): Taint[] {
  const present = node.spec?.taints ?? [];
  const wanted: [string, string][] = [];
  const ready = conditions.find(({ type }) => type === 'Ready')?.status;
  if (ready !== 'True') {
    const key = ready === 'Unknown' ? unreachableTaint : notReadyTaint;
    wanted.push([key, 'NoSchedule'], [key, 'NoExecute']);
  }
  if (node.spec?.unschedulable) wanted.push([unschedulableTaint, 'NoSchedule']);
  for (const { type, status } of conditions) {
    const key = pressureTaints[type];
    if (key && status === 'True') wanted.push([key, 'NoSchedule']);
  }
  return [
    ...present.filter((taint) => !isManaged(taint)),
    ...wanted.map(
      ([key, effect]) =>
        present.find((taint) => taint.key === key && taint.effect === effect) ?? {
          key,
          effect,
          timeAdded: timestamp(nowMs),
        },
    ),
  ];
}

function tolerates(toleration: Toleration, taint: Taint): boolean {
  if (toleration.effect && toleration.effect !== taint.effect) return false;
  if (toleration.key && toleration.key !== taint.key) return false;
  if (!toleration.key && toleration.operator !== 'Exists') return false;
  return toleration.operator === 'Exists' || (toleration.value ?? '') === (taint.value ?? '');
}

/**
 * Returns when a pod must be evicted, in milliseconds since 1970, or undefined for never.
 *
 * @param capMs for a node that is not ready or unreachable: replaces the default toleration, and caps other timed ones.
 */
export function evictionTimeMs(
  pod: Pod,
  taints: readonly Taint[],
  capMs: number | undefined,
  nowMs: number,
): number | undefined {
  let earliest: number | undefined;
  for (const taint of taints) {
    if (taint.effect !== 'NoExecute') continue;
    const tolerations = (pod.spec?.tolerations ?? []).filter((toleration) => tolerates(toleration, taint));
    const [first] = tolerations;
    // Never evict for this taint if the first matching toleration has no limit. Kubernetes uses the first match, so
    // later ones must not limit it.
    if (first && first.tolerationSeconds === undefined) continue;
    const addedMs = Math.max(taint.timeAdded ? Date.parse(taint.timeAdded) : nowMs, arrivalMs(pod));
    const isCapped = capMs !== undefined && (taint.key === notReadyTaint || taint.key === unreachableTaint);
    const limits = tolerations
      .flatMap(({ tolerationSeconds }) => (tolerationSeconds === undefined ? [] : [tolerationSeconds * 1000]))
      .map((ms) => (!isCapped ? ms : ms === defaultTolerationMs ? capMs : Math.min(ms, capMs)));
    const limitMs = Math.min(...limits);
    const atMs = !first || limitMs <= 0 ? nowMs : addedMs + limitMs;
    earliest = Math.min(earliest ?? atMs, atMs);
  }
  return earliest;
}

/**
 * Returns when the pod was scheduled, or else when it was created. Its toleration of an older taint counts from then.
 */
function arrivalMs({ metadata, status }: Pod): number {
  const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
  return Date.parse(scheduled?.lastTransitionTime ?? metadata?.creationTimestamp ?? '') || 0;
}
