/**
 * Saves the past recommendations that are delaying a rescale, so that a stabilization window ends even if leaders
 * change more often than it lasts. Ages are saved instead of times, so time without a leader does not count. Pure.
 *
 *     {"replicas":4,"recommendations":[[AGE_SECONDS,REPLICAS],[0,1]]}
 */
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { Past } from './behavior.ts';
import type { Status } from './status.ts';

export const windowAnnotation = 'trimast.io/stabilization-window';

/**
 * Returns the annotation's value, or undefined unless a stabilization window is delaying a rescale. `replicas` is the
 * target's current size.
 */
export function windowToSave(status: Status, past: Past, replicas: number, nowMs: number): string | undefined {
  if (!isHeldBack(status)) return undefined;
  // Keep only the last of consecutive equal recommendations, because it stays in the window longest.
  const recommendations = past.recommendations
    .filter((one, index, all) => one.replicas !== all[index + 1]?.replicas)
    .map((one) => [Math.max(0, Math.floor((nowMs - one.atMs) / 1_000)), one.replicas]);
  return JSON.stringify({ replicas, recommendations });
}

/**
 * Restores the history from the annotation. Returns undefined unless the status shows a delayed rescale and a valid
 * history was saved for this replica count; the stabilization window then restarts.
 */
export function savedPast(
  { metadata, status }: HorizontalPodAutoscaler,
  replicas: number,
  nowMs: number,
): Past | undefined {
  const text = metadata?.annotations?.[windowAnnotation];
  // Check the status too, because a leader of an older release leaves the annotation in place after the window has
  // ended.
  if (text === undefined || !isHeldBack(status)) return undefined;
  try {
    const saved: { replicas: unknown; recommendations: [number, number][] } = JSON.parse(text);
    const isPair = (pair: number[]) => pair.length === 2 && pair.every((one) => Number.isSafeInteger(one) && one >= 0);
    const isValid = saved.recommendations.length > 0 && saved.recommendations.every(isPair);
    if (!isValid || saved.replicas !== replicas) return undefined;
    const recommendations = saved.recommendations.map(([seconds, count]) => ({
      atMs: nowMs - seconds * 1_000,
      replicas: count,
    }));
    return { recommendations, changes: [] };
  } catch {
    // Another client wrote an invalid annotation. The next save replaces it.
    return undefined;
  }
}

function isHeldBack(status: Status | undefined): boolean {
  return status?.conditions?.some(({ reason }) => reason?.endsWith('Stabilized')) ?? false;
}
