import { describe, expect, it } from 'vitest';
import { readSchedule, type Schedule } from '../../api/kinds/cron-job/schedule.ts';
import { dueStart, nextStart } from './starts.ts';

const starts = (text: string, zone: string, after: string, count = 1): string[] => {
  const schedule = readSchedule(text) as Schedule;
  const found: string[] = [];
  for (let atMs = Date.parse(after); found.length < count; ) {
    const next = nextStart(schedule, zone, atMs);
    if (next === undefined) break;
    found.push(new Date(next).toISOString().slice(0, 16));
    atMs = next;
  }
  return found;
};

describe('nextStart', () => {
  it.each([
    ['*/15 * * * *', 'UTC', '2026-01-01T00:00:00Z', ['2026-01-01T00:15', '2026-01-01T00:30']],
    ['0 0 29 2 *', 'UTC', '2026-01-01T00:00:00Z', ['2028-02-29T00:00', '2032-02-29T00:00']],
    ['0 12 13 * fri', 'UTC', '2026-02-01T00:00:00Z', ['2026-02-06T12:00', '2026-02-13T12:00']],
    ['@monthly', 'UTC', '2026-01-31T23:59:00Z', ['2026-02-01T00:00', '2026-03-01T00:00']],
    ['0 9 * * *', 'Asia/Kolkata', '2026-01-01T00:00:00Z', ['2026-01-01T03:30', '2026-01-02T03:30']],
    ['0 0 * * *', 'Europe/Berlin', '2026-03-28T12:00:00Z', ['2026-03-28T23:00', '2026-03-29T22:00']],
  ])('computes the start times of the schedule %s in the time zone %s', (text, zone, after, expected) => {
    expect(starts(text, zone, after, expected.length)).toEqual(expected);
  });

  it('skips a local time that a daylight saving change omits, and is due twice at a time that it repeats', () => {
    expect(starts('30 2 * * *', 'Europe/Berlin', '2026-03-28T12:00:00Z')).toEqual(['2026-03-30T00:30']);
    expect(starts('30 2 * * *', 'Europe/Berlin', '2026-10-24T12:00:00Z', 2)).toEqual([
      '2026-10-25T00:30',
      '2026-10-25T01:30',
    ]);
  });

  it('finds no start for a date that does not exist', () => {
    expect(starts('0 0 30 2 *', 'UTC', '2026-01-01T00:00:00Z')).toEqual([]);
  });
});

it('finds the latest due start after ten years of downtime, and caps the count of missed starts at 101', () => {
  const schedule = readSchedule('*/5 * * * *') as Schedule;
  const nowMs = Date.parse('2026-06-01T10:07:00Z');
  const expected = { lastMs: Date.parse('2026-06-01T10:05:00Z'), nextMs: Date.parse('2026-06-01T10:10:00Z') };
  expect(dueStart(schedule, 'UTC', nowMs - 10 * 60_000, nowMs)).toEqual({ ...expected, missed: 1 });
  expect(dueStart(schedule, 'UTC', Date.parse('2016-01-01T00:00:00Z'), nowMs)).toEqual({ ...expected, missed: 101 });
  expect(dueStart(schedule, 'UTC', expected.lastMs, nowMs)).toEqual({
    lastMs: undefined,
    missed: 0,
    nextMs: expected.nextMs,
  });
});
