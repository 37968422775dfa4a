/**
 * How long an attachment that no pod wants has waited for a silent node. The wait is saved in an annotation of the
 * VolumeAttachment, so that the next leader goes on from there. Time without a leader does not count. Pure.
 */
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { forceAfterMs } from './plan.ts';

export const waitAnnotation = 'trimast.io/detach-waited-seconds';
export const saveIntervalMs = 30_000;

/** A missing or unreadable annotation counts as zero, which only delays the detach. */
export function savedWaitMs({ metadata }: VolumeAttachment): number {
  const waitedMs = Number(metadata?.annotations?.[waitAnnotation]) * 1000;
  return waitedMs > 0 && waitedMs <= forceAfterMs ? waitedMs : 0;
}

/** The annotation that it should get: null removes it, and undefined leaves it. `waitedMs` is undefined unless it waits. */
export function waitToSave(attachment: VolumeAttachment, waitedMs: number | undefined): string | null | undefined {
  if (waitedMs === undefined)
    return attachment.metadata?.annotations?.[waitAnnotation] === undefined ? undefined : null;
  const cappedMs = Math.min(waitedMs, forceAfterMs);
  return cappedMs - savedWaitMs(attachment) >= saveIntervalMs ? String(Math.floor(cappedMs / 1000)) : undefined;
}
