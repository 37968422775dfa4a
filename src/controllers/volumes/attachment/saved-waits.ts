/**
 * Tracks how long an unneeded attachment has waited for an unready or deleted node to release its volume. The wait is
 * saved in an annotation of the VolumeAttachment, so that the next leader continues from it. Time without a leader does
 * not count. Pure.
 */
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { forceAfterMs } from './plan.ts';

export const waitAnnotation = 'trimast.io/detach-waited-seconds';
export const saveIntervalMs = 30_000;

/** Returns the saved wait. A missing or invalid annotation counts as zero, which only delays the detach. */
export function savedWaitMs({ metadata }: VolumeAttachment): number {
  const waitedMs = Number(metadata?.annotations?.[waitAnnotation]) * 1000;
  return waitedMs > 0 && waitedMs <= forceAfterMs ? waitedMs : 0;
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
