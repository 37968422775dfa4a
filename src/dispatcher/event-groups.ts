/**
 * Groups the new Events of a batch that differ only in name, message and the field values of their involved object, so
 * that they can be created together. Pure.
 */
import type { Event } from '../api/generated/types/core-v1.ts';
import type { Occurrence } from '../client/occurrence.ts';

export interface EventGroup {
  readonly common: Event;
  readonly occurrences: Occurrence[];
  /** The events themselves, in the same order. */
  readonly events: Event[];
}

/** Returns the groups of similar events. Omits repeated events, incomplete or malformed events, and groups of one. */
export function groupEvents(events: readonly Event[]): EventGroup[] {
  const groups = new Map<string, EventGroup>();
  for (const event of events) {
    const { metadata, involvedObject, message, count, firstTimestamp, lastTimestamp, ...rest } = event;
    const { name, ...others } = metadata ?? {};
    if (!name || !involvedObject || !message || count !== 1 || !firstTimestamp || !lastTimestamp) continue;
    const occurrence = { name, involvedObject, message, count, firstTimestamp, lastTimestamp };
    // Occurrences bypass the API's decoding, so accept only strings in them.
    const texts = [name, message, firstTimestamp, lastTimestamp, ...Object.values(involvedObject)];
    if (!texts.every((text) => typeof text === 'string')) continue;
    const common = { ...rest, metadata: others } as Event;
    const key = JSON.stringify([common, Object.keys(involvedObject), firstTimestamp, lastTimestamp]);
    const group = groups.get(key) ?? { common, occurrences: [], events: [] };
    groups.set(key, group);
    group.occurrences.push(occurrence);
    group.events.push(event);
  }
  return [...groups.values()].filter((group) => group.events.length > 1);
}
