/** The table columns of Events. */
import type { Event } from '../../generated/types/core-v1.ts';
import { column } from '../../table/column.ts';
import { ageOf } from '../../table/duration.ts';

const wide = { priority: 1 };

export const eventColumns = [
  column<Event>('Last Seen', 'Time since the event last occurred.', (event) => ageOf(lastSeen(event))),
  column<Event>('Type', 'The type of the event: Normal or Warning.', ({ type }) => type ?? ''),
  column<Event>('Reason', 'A short, machine-readable reason for the event.', ({ reason }) => reason ?? ''),
  column<Event>(
    'Object',
    'The object that the event is about.',
    ({ involvedObject }) => `${(involvedObject?.kind ?? '').toLowerCase()}/${involvedObject?.name ?? ''}`,
  ),
  column<Event>(
    'Subobject',
    'The part of the object that the event is about, such as a container.',
    ({ involvedObject }) => involvedObject?.fieldPath ?? '',
    wide,
  ),
  column<Event>('Source', 'The component that reported the event.', source, wide),
  column<Event>('Message', 'What happened.', ({ message }) => (message ?? '').trim()),
  column<Event>('First Seen', 'Time since the event first occurred.', (event) => ageOf(firstSeen(event)), wide),
  column<Event>(
    'Count',
    'The number of times that the event occurred.',
    ({ series, count }) => series?.count || count || 1,
    wide,
  ),
  column<Event>('Name', 'Name of the event.', ({ metadata }) => metadata?.name ?? '', { ...wide, format: 'name' }),
];

function firstSeen({ firstTimestamp, eventTime }: Event): string | undefined {
  return firstTimestamp ?? eventTime ?? undefined;
}

function lastSeen(event: Event): string | undefined {
  return event.series?.lastObservedTime ?? event.lastTimestamp ?? firstSeen(event);
}

function source({ source, reportingComponent, reportingInstance }: Event): string {
  const component = source?.component || reportingComponent || '';
  const host = source?.host || (source?.component ? '' : reportingInstance) || '';
  return host === '' ? component : `${component}, ${host}`;
}
