/** Decides which Events have expired. Pure. */
import type { Event } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';

/** @deprecated Kept only so that code that imports it from an earlier release keeps working. */
export function createdMs({ metadata }: TypedObject): number {
  return Date.parse(metadata?.creationTimestamp ?? '') || 0;
}

function lastHappenedMs(event: Event): number {
  const times = [
    event.series?.lastObservedTime,
    event.lastTimestamp,
    event.eventTime,
    event.metadata?.creationTimestamp,
  ];
  return times.reduce((latestMs, time) => Math.max(latestMs, (time && Date.parse(time)) || 0), 0);
}

/** Reduces an Event to the fields that expiry needs. */
export function digestOf(event: Event): Event {
  const { namespace, name, resourceVersion } = event.metadata ?? {};
  const lastTimestamp = new Date(lastHappenedMs(event)).toISOString();
  return { metadata: { namespace, name, resourceVersion }, lastTimestamp } as Event;
}

/** Returns the time before which Events are deleted: `expiryMs`, or later if more than `most` Events would remain. */
export function cutoffMs(events: readonly Event[], expiryMs: number, most: number): number {
  if (events.length <= most) return expiryMs;
  return Math.max(expiryMs, Float64Array.from(events, lastHappenedMs).sort()[events.length - most]!);
}

export function expiredEvents(events: readonly Event[], beforeMs: number): Event[] {
  return events.filter((event) => lastHappenedMs(event) < beforeMs);
}
