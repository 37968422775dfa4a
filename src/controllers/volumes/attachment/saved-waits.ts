/**
 * Tracks how long an unneeded attachment has waited for an unready or deleted node to release its volume. The wait is
 * saved in an annotation of the VolumeAttachment, so that the next leader continues from it. Time without a leader does
 * not count. Pure.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { forceAfterMs } from './plan.ts';

export const waitAnnotation = 'trimast.io/detach-waited-seconds';
export const saveIntervalMs = 30_000;

/** Returns the saved wait. A missing or invalid annotation counts as zero, which only delays the detach. */
function savedWaitMs({ metadata }: VolumeAttachment): number {
  const waitedMs = Number(metadata?.annotations?.[waitAnnotation]) * 1000;
  return waitedMs > 0 && waitedMs <= forceAfterMs ? waitedMs : 0;
}

/**
 * Returns the part of the saved wait that fits into the node's present outage. After a rollback, an earlier release
 * leaves the annotation in place, so it may stem from another outage. `nowMs` is wall-clock time, and a wrong clock
 * never lengthens the result beyond the saved wait.
 */
export function inheritedWaitMs(attachment: VolumeAttachment, node: Node | undefined, nowMs: number): number {
  const ready = node?.status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready?.status === 'True') return 0;
  const outageMs = nowMs - Date.parse(ready?.lastTransitionTime ?? '');
  const savedMs = savedWaitMs(attachment);
  return outageMs < savedMs ? Math.max(0, outageMs) : savedMs;
}

/**
 * Returns the annotation's new value: null removes it, and undefined leaves it unchanged. `waitedMs` is undefined
 * unless the attachment is waiting.
 */
export function waitToSave(attachment: VolumeAttachment, waitedMs: number | undefined): string | null | undefined {
  if (waitedMs === undefined)
    return attachment.metadata?.annotations?.[waitAnnotation] === undefined ? undefined : null;
  const cappedMs = Math.min(waitedMs, forceAfterMs);
  return cappedMs - savedWaitMs(attachment) >= saveIntervalMs ? String(Math.floor(cappedMs / 1000)) : undefined;
}
