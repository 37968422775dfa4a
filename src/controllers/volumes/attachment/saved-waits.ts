/**
 * Tracks how long an unneeded attachment has waited for an unready or deleted node to release its volume. The wait is
 * saved in an annotation of the VolumeAttachment, so that the next leader continues from it. Time without a leader does
 * not count. The annotation's value is `SECONDS@TIME_OF_SAVING`. Pure.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { forceAfterMs } from './plan.ts';

export const waitAnnotation = 'trimast.io/detach-waited-seconds';
export const saveIntervalMs = 30_000;

/** An older saved wait is ignored. After a rollback, an earlier release leaves it in place through other outages. */
const maxAgeMs = 10 * 60_000;

/** Returns the saved wait. A missing, invalid or old annotation counts as zero, which only delays the detach. */
function savedWaitMs({ metadata }: VolumeAttachment, nowMs: number): number {
  const [seconds, savedAt = ''] = metadata?.annotations?.[waitAnnotation]?.split('@') ?? [];
  const waitedMs = Number(seconds) * 1000;
  const isRecent = Math.abs(nowMs - Date.parse(savedAt)) < maxAgeMs;
  return isRecent && waitedMs > 0 && waitedMs <= forceAfterMs ? waitedMs : 0;
}

/**
 * Returns the part of the saved wait that fits into the node's present outage. `nowMs` is wall-clock time, and a wrong
 * clock never lengthens the result beyond the saved wait.
 */
export function inheritedWaitMs(attachment: VolumeAttachment, node: Node | undefined, nowMs: number): number {
  const ready = node?.status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready?.status === 'True') return 0;
  const outageMs = nowMs - Date.parse(ready?.lastTransitionTime ?? '');
  const savedMs = savedWaitMs(attachment, nowMs);
  return outageMs < savedMs ? Math.max(0, outageMs) : savedMs;
}

/**
 * Returns the annotation's new value: null removes it, and undefined leaves it unchanged. `waitedMs` is undefined
 * unless the attachment is waiting, and `nowMs` is wall-clock time.
 */
export function waitToSave(
  attachment: VolumeAttachment,
  waitedMs: number | undefined,
  nowMs: number,
): string | null | undefined {
  if (waitedMs === undefined)
    return attachment.metadata?.annotations?.[waitAnnotation] === undefined ? undefined : null;
  const cappedMs = Math.min(waitedMs, forceAfterMs);
  if (cappedMs - savedWaitMs(attachment, nowMs) < saveIntervalMs) return undefined;
  return `${Math.floor(cappedMs / 1000)}@${new Date(nowMs).toISOString()}`;
}
